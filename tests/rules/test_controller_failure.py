"""Reading the controller's failure from a pod's requests."""

from rules.model.api import EvictionRequest
from rules.model.decode import decode_model
from rules.model.lifecycle.controller_failure import (
    FAILURE_CONDITION,
    controller_failure,
    with_controller_failure,
)


def request(type_, message):
    condition = {"type": type_, "status": "True", "message": message}
    return decode_model(EvictionRequest, {"status": {"conditions": [condition]}})


def test_failure_comes_only_from_its_own_condition():
    other = request("Failed", "too late")
    assert controller_failure([other]) == ""
    assert controller_failure([other, request(FAILURE_CONDITION, "no quota")]) == "no quota"


def test_failure_is_appended_to_a_message():
    alone = with_controller_failure("", "no quota")
    assert alone.startswith("the API server rejects")
    assert alone.endswith(": no quota")
    assert with_controller_failure("queued", "no quota") == f"queued; {alone}"
    assert with_controller_failure("queued", "") == "queued"
