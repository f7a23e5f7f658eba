"""Released names of this package that have moved. ``rules/_aliases.py`` describes the format."""

from rules._aliases import install

ALIASES: dict[str, str] = {
    "rules.turns:Turn": "rules.turns:ActiveResponder",
}

install(ALIASES)
