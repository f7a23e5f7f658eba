"""Only the SDK has a public API, so only its modules have leading underscores."""

from tests.layout.packages import PACKAGES
from tools import ROOT


def modules(folder):
    found = (path.relative_to(ROOT / folder) for path in (ROOT / folder).rglob("*.py"))
    return {path.as_posix() for path in found if path.name != "__init__.py"}


def test_no_module_or_package_outside_the_sdk_has_a_leading_underscore():
    paths = [f"{package}/{module}" for package in PACKAGES for module in modules(package)]
    assert len(paths) > 500
    assert [path for path in paths if "/_" in path] == []


def test_sdk_has_only_its_documented_public_modules():
    public = {name for name in modules("sdk/usher_responder") if not name.startswith("_")}
    assert public == {"evictions.py", "protocol.py", "testing.py"}
