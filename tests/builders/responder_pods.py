"""Pods that declare responders, in the annotation or in the field."""

import json

from tests.rules.revising import ANNOTATION

FIRST = {"name": "db.acme.io/failover", "priority": 10000}
SECOND = {"name": "db.acme.io/backup", "priority": 9000}
ADDED = ("mesh.acme.io/drain", 5000)


def annotated(*entries):
    annotations = {"annotations": {ANNOTATION: json.dumps(entries)}} if entries else {}
    return {"metadata": {"name": "db-0", **annotations}, "spec": {}}


def with_field(*entries):
    return {"metadata": {"name": "db-0"}, "spec": {"evictionResponders": list(entries)}}
