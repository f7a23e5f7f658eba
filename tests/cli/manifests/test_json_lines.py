"""The reader of recordings, snapshots and exports gives up on endless input."""

from io import BufferedReader, BytesIO, RawIOBase
from itertools import islice

import pytest

from cli.manifests.json_lines import MAX_LINE, read_lines
from rules.model.decode import DecodeError


class Endless(RawIOBase):
    def __init__(self, start, repeated):
        self._pending, self._repeated = start, repeated * (4096 // len(repeated) + 1)
        self.size = 0

    def readable(self):
        return True

    def readinto(self, buffer):
        data = (self._pending or self._repeated)[: len(buffer)]
        self._pending = (self._pending or self._repeated)[len(buffer) :]
        buffer[: len(data)] = data
        self.size += len(data)
        return len(data)


OVERLONG = [(b'{"now": "', b"x"), (b"{\n", b' "a": "' + b"x" * 1000 + b'",\n')]


@pytest.mark.parametrize(("start", "repeated"), OVERLONG, ids=["line", "indented"])
def test_overlong_value_is_reported_before_it_ends(start, repeated):
    stream = Endless(start, repeated)
    first = next(read_lines("file", BufferedReader(stream)))
    assert stream.size < 1.1 * MAX_LINE
    with pytest.raises(DecodeError, match="may not be longer than 8 MiB"):
        first.load()


@pytest.mark.parametrize(
    ("start", "repeated", "limit"),
    [
        *((*each, "64 MiB") for each in OVERLONG),
        (b"", b"\n", "1000000 lines"),
        (b"", b"y\n", "1000 invalid values"),
    ],
    ids=["line", "indented", "blank", "text"],
)
def test_endless_input_without_an_object_is_refused(start, repeated, limit):
    with pytest.raises(OSError, match=f"gave up after {limit} .*write one object on each line"):
        list(read_lines("file", BufferedReader(Endless(start, repeated))))


def test_endless_objects_are_read():
    line = b'{"a": "' + b"x" * 2**20 + b'"}\n'
    assert sum(1 for _ in islice(read_lines("file", BufferedReader(Endless(b"", line))), 80)) == 80


def test_value_after_an_overlong_indented_one_is_read():
    data = b"{\n" + b' "' + b"x" * MAX_LINE + b'":\n 1\n}\n{\n "b": 2\n}\n'
    _, last = read_lines("file", BytesIO(data))
    assert (last.number, last.load()) == (5, {"b": 2})
