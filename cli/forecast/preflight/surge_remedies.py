"""The steps that a workload still needs before surge replaces its pods."""

from msgspec import structs

from cli.forecast.preflight.check import PreflightContext
from cli.forecast.preflight.predicted_protection import keeps_available
from cli.forecast.preflight.waits import selecting_policies
from drain.disruption.surge import find_surge_obstacle
from drain.disruption.workload_protection import opts_out_of_surge
from drain.objects.pod import Pod
from rules.model.policies import SURGE_LABEL, SURGE_RESPONDER
from rules.text.hazards import AT_A_SAFE_TIME, BEFORE_SURGE, RESTARTS


def surges_by_policy(pod: Pod, context: PreflightContext) -> bool:
    """Whether ``keepAvailable`` would ask for a surge, so that the pod needs no responder."""
    is_kept = any(map(keeps_available, selecting_policies(pod, context)))
    is_single = context.workload_sizes.get(pod.workload_key) == 1
    settings = context.settings
    can_hold = bool(settings.installation.wait_limit) and not settings.is_standing_down
    return is_kept and is_single and can_hold


def steps_to_surge(pod: Pod, context: PreflightContext) -> str:
    """The chart values come first, because Usher adds the responder only to new pods."""
    if surges_by_policy(pod, context) and not context.settings.has_surge:
        return f"{BEFORE_SURGE} set the chart value surge.enabled=true"
    step = f"add the label {SURGE_LABEL}=true to the pod template {RESTARTS}"
    if pod.metadata.labels.get(SURGE_LABEL) == "true":
        step = f"restart the pods {AT_A_SAFE_TIME}"
    if not (context.settings.has_surge and context.settings.is_recorded):
        values = "surge.enabled=true and registration.pods.policies=true"
        return f"{BEFORE_SURGE} set the chart values {values}, and then {step}"
    if _label_adds_responder(pod, context):
        return step
    return f"set the chart value registration.pods.policies=true, and then {step}"


def _label_adds_responder(pod: Pod, context: PreflightContext) -> bool:
    """The chart has a policy for the label only if its pod webhook is on."""
    labels = pod.metadata.labels | {SURGE_LABEL: "true"}
    labeled = structs.replace(pod, metadata=structs.replace(pod.metadata, labels=labels))
    policies = selecting_policies(labeled, context)
    return any(each.name == SURGE_RESPONDER for p in policies for each in p.spec.responders)


def is_capped_by_autoscaler(pod: Pod, context: PreflightContext) -> bool:
    """Whether its autoscaler's maximum is the only known obstacle to surge."""
    key = pod.workload_key
    facts, maximum = context.surge_facts.get(key), context.max_replicas.get(key)
    if facts is None or maximum is None or maximum != context.workload_sizes.get(key):
        return False
    is_unsuited = opts_out_of_surge(pod.metadata.labels) or context.settings.is_standing_down
    return not is_unsuited and find_surge_obstacle(facts) is None
