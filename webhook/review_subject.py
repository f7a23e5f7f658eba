"""Passes the object of a review to the middleware, which logs internal errors."""

from typing import Final

from aiohttp import web

SUBJECT: Final = web.RequestKey("SUBJECT", dict[str, str])
"""The log fields that name the object. A request has them once its review is decoded."""
