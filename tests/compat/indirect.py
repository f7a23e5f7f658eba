"""Record what a release offers under public names without defining it there.

names.py reads a module's source, so it misses the arguments and members that come from an alias, an
import or a base class. This script resolves each name of a release and of the earlier ones, and
prints what no record has yet, in the format of names.py. To record a release, record its names,
then run this in a checkout of it:

    python -m tests.compat.indirect COMMIT > indirect.txt
"""

import inspect
import sys
from collections import defaultdict
from pkgutil import resolve_name

from tests.compat import RELEASED, RELEASES
from tests.compat.classes import OWN
from tests.compat.names import parameters


def recorded_words(release):
    """Map each ``module:name`` that had been released by then to its recorded words."""
    earlier = RELEASES[: RELEASES.index(release)]
    files = [RELEASED / each / "names.txt" for each in (*earlier, release)]
    files += [RELEASED / each / "indirect.txt" for each in earlier]
    recorded = defaultdict(set)
    for file in files:
        for line in file.read_text().splitlines():
            module, *words = line.split()
            for word in words:
                if not word.startswith("."):
                    name = f"{module}:{word.partition('(')[0]}"
                recorded[name].add(word)
    return recorded


def is_own(value):
    return (getattr(value, "__module__", None) or "").partition(".")[0] in OWN


def member_words(cls):
    """Yield a class's public fields and methods, also those of its base classes in Usher."""
    names = {name for base in cls.__mro__ if is_own(base) for name in vars(base)}
    names.discard("model_config")  # pydantic adds it to every model
    for name in sorted(names):
        if not name.startswith("_") and hasattr(cls, name):
            member = getattr(cls, name)
            yield f".{name}{parameters(member) if is_own(member) else ''}"


def unrecorded_words(name, value, recorded):
    """Return the words that describe ``value``, or none if ``recorded`` has them all."""
    if not is_own(value):
        return []
    call = name + parameters(value)
    members = member_words(value) if inspect.isclass(value) else ()
    new_members = [word for word in members if word not in recorded]
    return [call, *new_members] if new_members or call not in recorded else []


def lines(release):
    for path, recorded in sorted(recorded_words(release).items()):
        try:
            value = resolve_name(path)
        except (ImportError, AttributeError):
            continue  # this release lacked the name
        module, _, name = path.partition(":")
        if words := unrecorded_words(name, value, recorded):
            yield module, *words


if __name__ == "__main__":
    for found_line in lines(sys.argv[1]):
        print(*found_line)
