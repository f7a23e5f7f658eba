"""Inserts rows until stdin closes, then prints how many acknowledged rows are missing.

Runs in Patroni's environment, which has psycopg. The argument is a connection string.
"""

import json
import select
import sys
from functools import partial

import psycopg

connect = partial(psycopg.connect, sys.argv[1], autocommit=True)
connection = connect()
connection.execute("drop table if exists writes; create table writes (n int)")
print("writing", flush=True)
attempts, acknowledged = 0, set()
while not select.select([sys.stdin], [], [], 0.05)[0]:
    attempts += 1
    try:
        connection = connection or connect()
        connection.execute("insert into writes values (%s)", [attempts])
        acknowledged.add(attempts)
    except psycopg.Error:
        connection = None
lost = acknowledged - {n for (n,) in connect().execute("select n from writes")}
print(json.dumps({"attempts": attempts, "acknowledged": len(acknowledged), "lost": len(lost)}))
