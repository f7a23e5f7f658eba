"""Which of a cluster's objects an audit reports."""

from datetime import UTC, datetime
from types import SimpleNamespace

from cli.audit.reading import ClusterAudit
from cli.validation.objects.admission import ValidationSettings
from cluster.resources import PODS
from tests.fakes.lists import fake_list

RESPONDERS = {"usher.dev/eviction-responders": '[{"name": "acme.io/backup", "priority": 10000}]'}


async def test_a_pod_that_only_mentions_usher_is_not_audited():
    pods = [
        {"metadata": {"namespace": "shop", "name": "db", "annotations": RESPONDERS}},
        {"metadata": {"namespace": "shop", "name": "usher-docs"}},
    ]
    cluster = SimpleNamespace(list=fake_list(lambda query: pods if query.resource == PODS else []))
    settings = ValidationSettings(now=datetime(2026, 7, 1, tzinfo=UTC), is_stored=True)
    (file,) = await ClusterAudit(cluster, "", settings, lambda **_: None).run()
    assert [each.object.name for each in file.documents] == ["db"]
