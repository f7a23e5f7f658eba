"""The index of selectors, compared with testing every selector."""

from hypothesis import given
from hypothesis import strategies as st

from drain.disruption.selector_index import SelectorIndex
from rules.model.policies import LabelRequirement, LabelSelector, Operator, selector_matches

WORDS = st.sampled_from("abc")
LABELS = st.dictionaries(WORDS, WORDS)
REQUIREMENTS = st.builds(
    LabelRequirement, WORDS, st.sampled_from(Operator), st.lists(WORDS, max_size=2).map(tuple)
)
SELECTORS = st.none() | st.builds(
    LabelSelector, LABELS, st.lists(REQUIREMENTS, max_size=2).map(tuple)
)


@given(st.lists(st.tuples(st.sampled_from(["", "shop", "db"]), SELECTORS), max_size=6), LABELS)
def test_candidates_include_every_match_in_order(entries, labels):
    index = SelectorIndex((*entry, number) for number, entry in enumerate(entries))
    candidates = index.candidates("shop", labels)
    assert [n for n in candidates if selector_matches(entries[n][1], labels)] == [
        number
        for number, (namespace, selector) in enumerate(entries)
        if namespace != "db" and selector_matches(selector, labels)
    ]


def test_label_shared_by_all_selectors_does_not_widen_the_search():
    index = SelectorIndex(
        ("shop", LabelSelector({"team": "a", "app": f"web-{n}"}), n) for n in range(100)
    )
    assert index.candidates("shop", {"team": "a", "app": "web-7"}) == (7,)


def test_expressions_narrow_the_search():
    operators = (Operator.IN, Operator.EXISTS, Operator.NOT_IN)
    index = SelectorIndex(
        ("", selector, number)
        for number, selector in enumerate(
            [None, *(LabelSelector({}, (LabelRequirement("app", op, ("a",)),)) for op in operators)]
        )
    )
    assert index.candidates("shop", {}) == (0, 3)
    assert index.candidates("shop", {"app": "b"}) == (0, 2, 3)
