"""Regenerate the recorded findings of the corpus."""

import re

from tests.cli.corpus import FOLDER, MARK, cases, judged


def main() -> None:
    """Replace the lines ``=== found …`` of every case."""
    found = {case.key: judged(case).found for case in cases()}
    for path in FOLDER.glob("*.txt"):
        first, *parts = re.split(r"^\+\+\+ ", path.read_text("utf-8"), flags=re.MULTILINE)
        for number, part in enumerate(parts):
            name, expected, *lines = part.splitlines(keepends=True)
            kept = [line for line in lines if not line.startswith(f"{MARK}found ")]
            new = [f"{MARK}found {line}\n" for line in found[path.stem, name.strip()]]
            parts[number] = "".join([f"+++ {name}", expected, *new, *kept])
        path.write_text(first + "".join(parts), "utf-8")


if __name__ == "__main__":
    main()
