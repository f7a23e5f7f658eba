"""Read a file up to a size limit, and detect its encoding."""

import codecs
import errno
from pathlib import Path
from typing import IO, Final

from rules._text.texts import printable

MAX_BYTES: Final = 32 * 2**20
"""The default size limit. A List of 5,000 pods takes about 25 MiB."""
MAX_DUMP_BYTES: Final = 2**30
"""The limit for JSON that covers a whole cluster: node and pod dumps, and exports."""
BOM: Final = "\ufeff"
_CHUNK_BYTES: Final = 64 * 1024
"""Python allocates all that read() is asked for, which takes longer than parsing a small file."""
_ENCODINGS: Final = {codecs.BOM_UTF16_LE: "utf-16-le", codecs.BOM_UTF16_BE: "utf-16-be"}


class FileError(ValueError):
    """A file is unreadable or invalid. The message has one escaped line per error."""

    def __init__(self, *errors: str) -> None:
        super().__init__("\n".join(map(printable, errors)))


def read_file(path: Path) -> bytes:
    """Read a file or pipe. Raises FileError if that fails or it exceeds MAX_BYTES."""
    try:
        with path.open("rb") as file:
            return read_stream(file)
    except OSError as error:
        raise FileError(f"{path}: {error.strerror}") from None


def read_stream(stream: IO[bytes], limit: int = MAX_BYTES) -> bytes:
    """Read a stream to its end. Raises OSError if that fails or it exceeds ``limit`` bytes."""
    chunks: list[bytes] = []
    size = 0
    while chunk := stream.read(_CHUNK_BYTES):
        size += len(chunk)
        if size > limit:
            raise OSError(errno.EFBIG, size_limit_message(limit))
        chunks.append(chunk)
    return b"".join(chunks)


def size_limit_message(limit: int) -> str:
    return f"may not be larger than {limit >> 20} MiB"


def encoding_of(start: bytes) -> str:
    """Return UTF-16 if a file starts with its byte order mark, and UTF-8 otherwise."""
    return _ENCODINGS.get(start[:2], "utf-8")
