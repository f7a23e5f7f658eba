"""Runs ``usher`` with an API server whose clock seems to jump ahead after its first responses."""

import sys
from datetime import timedelta
from email.utils import format_datetime, parsedate_to_datetime
from itertools import count
from unittest.mock import patch

from cli.main import main
from cluster._connection.server_time import ServerTime

_JUMP = timedelta(minutes=10)
_RIGHT_RESPONSES = 3
_responses = count(1)
_record_date_header = ServerTime.record_date_header


def _record_later_date(time, date, asked, answered):
    if next(_responses) > _RIGHT_RESPONSES:
        date = format_datetime(parsedate_to_datetime(date) + _JUMP, usegmt=True)
    return _record_date_header(time, date, asked, answered)


if __name__ == "__main__":
    with patch.object(ServerTime, "record_date_header", _record_later_date):
        sys.exit(main(sys.argv[1:]))
