"""Asks a real API server which odd values it does not store, and writes ``unstorable.json``.

Run ``python -m tests.tenant_sweep.recorder`` if the sweep fails for a value that cannot exist.
"""

import json
from contextlib import contextmanager

from cli.crd import definitions
from tests.e2e.api import Api
from tests.e2e.waiting import eventually
from tests.tenant_sweep.cases import ABSENT, UNSTORABLE, field_cases, value_at
from tests.tenant_sweep.samples import SAMPLES, renamed, resource_of
from tools.controlplane import ControlPlane, Mode

NAMESPACE = "default"
THIRD_PARTY = ("rollout", "scaled-object")
"""The samples whose CRDs the tests do not have. They get every value."""
_CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"


def _collection(document):
    version = document["apiVersion"]
    prefix = f"/apis/{version}" if "/" in version else f"/api/{version}"
    return f"{prefix}/namespaces/{NAMESPACE}/{resource_of(document)}"


@contextmanager
def real_api():
    """The CRDs have no status subresource, so one call creates any state that they allow."""
    with ControlPlane(Mode.CRD_1_30) as plane:
        api = Api(plane)
        for definition in json.loads(json.dumps(list(definitions()))):
            (version,) = definition["spec"]["versions"]
            version.pop("subresources", None)
            assert api("POST", _CRDS, definition).ok
            spec = definition["spec"]
            path = f"/apis/{spec['group']}/{version['name']}/{spec['names']['plural']}"
            eventually(lambda path=path: api("GET", path).ok, f"{path} is served")
        try:
            yield api
        finally:
            api.close()


def submit(api, document, *, is_status=False):
    """Return the answer to a dry run. A built-in kind gets its status in an update."""
    path = _collection(document)
    if is_status and "alpha" not in document["apiVersion"]:
        document = renamed(document, "stored")
        del document["metadata"]["uid"]
        if not api("GET", f"{path}/stored").ok:
            created = api("POST", path, {**document, "status": {}})
            assert created.ok, created.message
        return api("PUT", f"{path}/stored/status?dryRun=All", document)
    return api("POST", f"{path}?dryRun=All", document)


def is_stored(api, case):
    """Whether the API server would serve the value that the sweep stores."""
    answer = submit(api, case.sent(NAMESPACE), is_status=case.path[0] == "status")
    expected = value_at(case.served(NAMESPACE), case.path)
    if case.value is ABSENT and isinstance(case.path[-1], int):
        expected = ABSENT
    return answer.ok and value_at(answer.body, case.path) == expected


def main():
    recording = {}
    with real_api() as api:
        for name in (each for each in SAMPLES if each not in THIRD_PARTY):
            fields = recording[name] = {}
            for case in field_cases(name):
                if not is_stored(api, case):
                    fields[case.field] = f"{fields.get(case.field, '')} {case.value_name}".strip()
    UNSTORABLE.write_text(f"{json.dumps(recording, indent=1)}\n", "utf-8")


if __name__ == "__main__":
    main()
