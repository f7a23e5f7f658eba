"""Read a file up to a size limit, and decode its text."""

import codecs
import errno
import json
import re
from io import BytesIO, TextIOWrapper
from pathlib import Path
from typing import IO, Final

from rules.text.texts import printable

MAX_BYTES: Final = 32 * 2**20
"""The size limit of manifests and other ordinary files."""
MAX_DUMP_BYTES: Final = 2**30
"""The limit of what covers a whole cluster: dumps and exports."""
_CHUNK_BYTES: Final = 64 * 1024
"""Python allocates all that read() is asked for, which takes longer than parsing a small file."""
_is_compressed: Final = re.compile(
    rb"(?P<gzip>\x1f\x8b)|(?P<zstd>\x28\xb5\x2f\xfd)|(?P<xz>\xfd7zXZ)|(?P<bzip2>BZh\d1AY)"
    rb"|(?P<zip>PK\x03\x04)"
).match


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
    content = BytesIO()
    while chunk := stream.read(_CHUNK_BYTES):
        content.write(chunk)
        if content.tell() > limit:
            raise OSError(errno.EFBIG, size_limit_message(limit))
    return content.getvalue()


def size_limit_message(limit: int) -> str:
    way_out = "split it by namespace" if limit == MAX_DUMP_BYTES else "split it, or name another"
    return f"may not be larger than {limit >> 20} MiB; {way_out}"


def describe_compression(start: bytes) -> str:
    """Return the error for a file that starts like a compressed one, or ""."""
    found = _is_compressed(start)
    return f"is compressed with {found.lastgroup}; decompress it first" if found else ""


def decode_text(data: bytes, errors: str = "replace") -> str:
    """Decode UTF-8, UTF-16 or UTF-32, and drop the byte order marks of concatenated files too."""
    return data.decode(json.detect_encoding(data), errors).replace("\ufeff", "")


def is_utf8(start: bytes) -> bool:
    return json.detect_encoding(start).startswith("utf-8")


def as_utf8(data: bytes, errors: str = "replace") -> bytes:
    """Like :func:`decode_text`, for a parser of bytes. It does not copy a large dump in UTF-8."""
    if is_utf8(data):
        return data.replace(codecs.BOM_UTF8, b"")
    return decode_text(data, errors).encode()


def open_text(file: IO[bytes]) -> IO[str]:
    """Decode a seekable file as it is read."""
    encoding = json.detect_encoding(file.read(4))
    file.seek(0)
    return TextIOWrapper(file, encoding, errors="replace")
