"""Typed command settings: pydantic models from which flags and configuration keys are derived."""
