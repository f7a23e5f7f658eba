"""Released names of this package that have moved. ``rules/_aliases.py`` describes the format."""

from rules._aliases import install

ALIASES: dict[str, str] = {
    "rules.turns:Turn": "rules.turns:ActiveResponder",
}

# Names of the first release. A target may itself be an alias.
ALIASES |= {"rules.api:Shape": "rules.api:ApiType"}

install(ALIASES)
