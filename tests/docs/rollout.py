"""The parts of the rollout in docs/guards.md."""

from tests.examples.shell import blocks, page

PAGE = page("guards.md").partition("## Roll out the guards")[2]
FILES = {block.partition("\n")[0].removeprefix("# "): block for block in blocks(PAGE, "yaml")}
TENANTS = ("team-a", "team-b", "team-c")
