"""Hundreds of policies for one pod cost linear time, and all of them apply."""

from datetime import timedelta

import msgspec
import pytest

from drain.hold.autoscaler import end_pause
from drain.hold.conditions import MAX_CLOCKS
from drain.hold.limits import WaitDecision, longest_wait
from drain.hold.phases import decide_hold
from rules.model.api import ObjectMeta
from rules.model.hold_record import MAX_TEXT
from rules.model.policies import ClusterResponderPolicy
from tests.builders.holds import NEW, at, call, inputs, policy, retry, review, staggered_policies
from tests.counted_calls import count_calls

DAY = 24 * 60
ETCD_BYTES = 1536 * 1024
NO_LIMIT = "too many policies and windows to compute its limit (controller.waitLimit caps it at 1d)"


@pytest.mark.slow
def test_ten_times_the_policies_cost_at_most_twelve_times_the_calls():
    def work(seen):
        call(call(NEW, seen), seen, 10)
        longest_wait(seen.pod.policies, timedelta(days=9))

    few, many = (inputs(*staggered_policies(count)) for count in (50, 500))
    assert count_calls(work, many) <= 12 * count_calls(work, few)


def test_no_limit_is_shown_if_the_search_for_it_is_cut_short():
    seen = inputs(*staggered_policies(100))
    hold = call(NEW, seen)
    assert hold.is_waiting
    assert hold.status.reason.endswith(NO_LIMIT)
    assert hold.status.limit_time is None
    assert len(hold.status.clocks.policies) == 100
    assert review(hold, 1, seen).status.limit_time is None
    assert end_pause(hold.with_status(deferred=True), seen, at(1)).status.limit_time is None


def test_surge_shows_no_limit_if_the_search_for_it_is_cut_short():
    decision = WaitDecision("", surge_until=at(5))
    assert decision.surge_limit_text == "; waiting until 2026-07-01T12:05:00Z at most"
    decision = decision._replace(is_end_unknown=True)
    assert (decision.surge_limit_text, decision.recorded_limit) == ("", None)


@pytest.mark.slow
def test_cap_ends_a_hold_that_shows_no_limit():
    seen = inputs(*staggered_policies(100))
    hold = retry(NEW, seen, 0, DAY - 1)
    assert decide_hold(hold, seen, at(DAY - 1)).until == at(DAY)
    assert decide_hold(hold, seen, at(DAY)).is_expired


def test_limit_is_exact_for_many_policies_with_the_same_window():
    seen = inputs(*[policy("window")] * 700, "job")
    assert decide_hold(NEW, seen, at(0)).recorded_limit == at(7 * 60)


def test_limit_is_exact_for_many_policies_that_wait_only_for_windows():
    policies = [each for each in staggered_policies(100) if each.spec.wait.windows]
    assert decide_hold(NEW, inputs(*policies), at(0)).recorded_limit == at(DAY)


def named(name, original):
    return msgspec.structs.replace(original, metadata=ObjectMeta(name=name))


def test_record_fits_etcd_whatever_the_number_of_policies():
    every_kind = policy("probe", minAge="5h", whileAnnotated=True, keepAvailable=True)
    seen = inputs(*(named(f"{number:253}", every_kind) for number in range(400)))
    seen = seen._replace(pod=seen.pod._replace(workload="its workload"))
    hold = call(NEW, seen, caller="u" * MAX_TEXT)
    assert len(hold.status.clocks.policies) == MAX_CLOCKS + 4
    assert len(msgspec.json.encode(hold)) < 0.95 * ETCD_BYTES


@pytest.fixture
def two_clocks(monkeypatch):
    monkeypatch.setattr("drain.hold.conditions.MAX_CLOCKS", 2)


@pytest.mark.usefixtures("two_clocks")
def test_cap_replaces_the_limit_of_a_policy_without_a_clock():
    seen = inputs(*(named(name, policy("job")) for name in "dcba"))
    hold = retry(NEW, seen, 0, DAY - 1)
    assert hold.status.reason.startswith(
        "ResponderPolicy c holds the pod until it ends (the pod has too many policies, "
        "so controller.waitLimit replaces its atMost with 1d)"
    )
    assert hold.status.limit_time == at(DAY)
    assert longest_wait(seen.pod.policies, seen.cap) == seen.cap
    assert decide_hold(hold, seen, at(DAY)).is_expired


@pytest.mark.usefixtures("two_clocks")
def test_policy_without_a_clock_holds_only_while_its_condition_is_unmet():
    policies = [named(name, policy("busy")) for name in "abc"]
    hold = call(NEW, inputs(*policies))
    assert hold.is_waiting
    assert not decide_hold(hold, inputs(*policies, busy=False), at(1)).holds


@pytest.mark.usefixtures("two_clocks")
def test_shared_clock_keeps_running_while_any_of_its_policies_holds_the_pod():
    met = [named(name, policy("busy")) for name in "abd"]
    seen = inputs(*met, named("c", policy("job")), busy=False)
    assert retry(NEW, seen, 0, 600).status.limit_time == at(DAY)


@pytest.mark.usefixtures("two_clocks")
def test_tenants_policies_take_no_clock_from_a_cluster_policy():
    platform = ClusterResponderPolicy(metadata=ObjectMeta(name="z"), spec=policy("job").spec)
    hold = call(NEW, inputs(*(named(name, policy("job")) for name in "abc"), platform))
    assert [each.policy for each in hold.status.clocks.policies] == [
        "ClusterResponderPolicy z",
        "ResponderPolicy a",
        "all further policies",
    ]
