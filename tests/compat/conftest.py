from tests.cli.conftest import usher
from tests.webhook.conftest import log, site

__all__ = ["log", "site", "usher"]
