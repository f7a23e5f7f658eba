"""Times in seconds after the start of a wait."""

from datetime import timedelta

from tests.builders.wait_policies import START


def at(seconds):
    return START + timedelta(seconds=seconds)
