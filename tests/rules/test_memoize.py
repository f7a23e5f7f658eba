"""Memoized results are correct, and the cache is bounded."""

from rules.text.memoize import memoized

calls: list[str] = []


@memoized
def memoized_upper(text: str) -> str:
    calls.append(text)
    return text.upper()


def test_result_is_computed_once_per_argument() -> None:
    calls.clear()
    assert [memoized_upper("a/x"), memoized_upper("a/x"), memoized_upper("b/y")] == [
        "A/X",
        "A/X",
        "B/Y",
    ]
    assert calls == ["a/x", "b/y"]


def test_long_strings_are_not_cached() -> None:
    calls.clear()
    assert memoized_upper("x" * 321) == memoized_upper("x" * 321) == "X" * 321
    assert len(calls) == 2


def test_cache_size_is_bounded() -> None:
    for number in range(10_000):
        assert memoized_upper(str(number)) == str(number)
    calls.clear()
    assert memoized_upper("9999") == "9999"
    assert calls == []
    beyond_the_bound = str(9999 - 2048)
    assert memoized_upper(beyond_the_bound) == beyond_the_bound
    assert calls == [beyond_the_bound]
