"""pytest plugins for both tests/ and sdk/tests. pyproject.toml loads them."""

pytest_plugins = [
    "tests.plugins.environment",
    "tests.plugins.quick_run",
    "tests.plugins.skip_summary",
    "tests.plugins.timeouts",
]
