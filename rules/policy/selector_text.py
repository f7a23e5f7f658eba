"""Format label selectors as ``kubectl --selector`` and the API server read them."""

from rules.model.policies import LabelRequirement, LabelSelector, Operator


def format_selector(selector: LabelSelector) -> str:
    labels = [f"{key}={value}" for key, value in selector.match_labels.items()]
    return ",".join(labels + [_format_requirement(each) for each in selector.match_expressions])


def _format_requirement(requirement: LabelRequirement) -> str:
    key, values = requirement.key, ",".join(requirement.values)
    match requirement.operator:
        case Operator.EXISTS:
            return key
        case Operator.DOES_NOT_EXIST:
            return f"!{key}"
        case Operator.IN if len(requirement.values) == 1:
            return f"{key}={values}"
        case "Gt":  # only in node affinity
            return f"{key}>{values}"
        case "Lt":
            return f"{key}<{values}"
        case _:
            return f"{key} {requirement.operator.lower()} ({values})"
