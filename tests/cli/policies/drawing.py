"""Random policies and pods, from so few labels and responders that they often collide."""

from tests.builders.policy_manifests import cluster_policy, policy, workload

KEYS, VALUES = ("app", "tier", "acme.io/team"), ("a", "b", "")
NAMES = [f"r{number}.acme.io/drain" for number in range(14)]


def draw_labels(dice):
    return {key: dice.choice(VALUES) for key in dice.sample(KEYS, dice.randint(0, 3))}


def _draw_selector(dice):
    expressions = []
    for _ in range(dice.randint(0, 2)):
        operator = dice.choice(("In", "NotIn", "Exists", "DoesNotExist"))
        values = dice.sample(VALUES, 2) if operator.endswith("In") else []
        expressions.append({"key": dice.choice(KEYS), "operator": operator, "values": values})
    labels = {dice.choice(KEYS): dice.choice(VALUES)} if dice.random() < 0.3 else {}
    return {"matchLabels": labels, "matchExpressions": expressions}


def _draw_responders(dice, most):
    names = dice.sample(NAMES, dice.randint(0, most))
    return [{"name": name, "priority": dice.randint(2000, 20000)} for name in names]


def draw_policies(dice, namespaces, count):
    """None of them selects a pod outside ``namespaces``."""
    for number in dice.sample(range(1000), count):
        selector, responders = _draw_selector(dice), _draw_responders(dice, 4)
        name = f"random-{number}"
        if dice.random() < 0.6:
            drawn = policy(selector, *responders, name=name, namespace=dice.choice(namespaces))
        else:
            scope, some = _draw_selector(dice), dice.sample(namespaces, len(namespaces) - 1)
            scope["matchExpressions"].append(
                {"key": "kubernetes.io/metadata.name", "operator": "In", "values": some}
            )
            drawn = cluster_policy(selector, *responders, name=name, namespaces=scope)
        if dice.random() < 0.2:
            drawn["spec"]["wait"] = {"atMost": "1h"}
        yield drawn


def draw_pod(dice, namespace):
    """It may list responders in the annotation, the field or both."""
    annotated, native = (_draw_responders(dice, dice.choice((0, 3, 10))) for _ in range(2))
    labels = draw_labels(dice)
    return workload(
        "Pod", namespace=namespace, labels=labels, own=annotated, evictionResponders=native
    )
