"""Policies with a ``wait``, and the times that their tests start from."""

from datetime import timedelta

from rules.model.decode import decode_model
from rules.model.policies import ResponderPolicy
from rules.text.times import parse_time

START = parse_time("2026-07-01T12:00:00Z")
MINUTE = timedelta(minutes=1)
CAP = 600 * MINUTE
BUSY = {"matchLabels": {"busy": "true"}}


def policy(wait, kind=ResponderPolicy):
    spec = {"podSelector": {}, "wait": {"atMost": "4h", **wait}}
    return decode_model(kind, {"metadata": {"name": "ci"}, "spec": spec})
