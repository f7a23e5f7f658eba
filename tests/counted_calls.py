"""Counts function calls, which grow like CPU time, but are the same on every machine."""

from cProfile import Profile


def count_calls(function, *arguments):
    with Profile() as profile:
        function(*arguments)
    return sum(each.callcount for each in profile.getstats())
