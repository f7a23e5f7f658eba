"""An error that Usher contains still fails these tests."""

from tests.internal_errors import no_internal_errors

__all__ = ["no_internal_errors"]
