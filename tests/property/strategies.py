"""Hypothesis strategies for any JSON, and for documents with the API's field names."""

from hypothesis import strategies as st

JSON = st.recursive(
    st.none()
    | st.booleans()
    | st.integers(-(2**70), 2**70)
    | st.floats(allow_nan=False, allow_infinity=False)
    | st.text(),
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(st.text(), inner, max_size=4),
    max_leaves=20,
)
# The names that the shapes know, so that values land where types are checked.
NAMES = st.sampled_from(
    (
        "metadata", "spec", "status", "target", "pod", "name", "uid", "labels", "annotations",
        "conditions", "type", "lastTransitionTime", "observedGeneration", "targetResponders",
        "priority", "state", "responders", "startTime", "requesters", "template", "jobTemplate",
        "evictionResponders", "ownerReferences", "controller", "finalizers",
    )
)  # fmt: skip
DOCUMENTS = st.recursive(
    JSON,
    lambda inner: st.dictionaries(NAMES, inner, max_size=5) | st.lists(inner, max_size=3),
    max_leaves=40,
).filter(lambda value: isinstance(value, dict))
