"""Remove the credentials of URLs from text that quotes a manifest."""

import re
from typing import Final

_HIDDEN: Final = "***"
_USER_PART: Final = re.compile(
    r"(?<=://)[^\s/:@]*+:(?!\d+/)\S{0,4096}(?=@)"  # A password can have an unescaped / or @.
    r"|(?<=://)[^\s/]{1,4096}(?=@)"  # A token can take the user's place.
    r"|(?<![\w.%+-])[\w.%+-]++:[^\s/]{1,4096}(?=@(?!sha\d+:)[\w\[])"  # Git needs no scheme.
)
_PARAMETER: Final = re.compile(
    r"""([?&][\w-]{0,40}(?:token|password|secret|signature|sig|key)=)[^\s&"']+""", re.IGNORECASE
)


def without_passwords(text: str) -> str:
    """Replace the user part of each URL, and the values of parameters such as ``token``."""
    if "@" in text:
        text = _USER_PART.sub(_HIDDEN, text)
    return _PARAMETER.sub(rf"\1{_HIDDEN}", text) if "?" in text else text
