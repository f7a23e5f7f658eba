"""The files of small Kustomize repositories, valid and invalid."""

import json

from tests.cli.gitops.runs import write

POLICY = """\
apiVersion: usher.dev/v1alpha1
kind: ResponderPolicy
metadata: {name: db}
spec:
  podSelector: {matchLabels: {app: db}}
  wait:
    atMost: 10m
    minAge: 5m
"""
INCOMPLETE_POLICY = POLICY.replace("    atMost: 10m\n", "")
POLICY_PATCH = POLICY[: POLICY.index("spec:")] + "spec:\n  wait: {atMost: 1h}\n"
DEPLOYMENT = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: db}
spec:
  template:
    metadata:
      labels: {app: db}
      annotations: {team: shop}
    spec: {containers: [{name: db, image: db}]}
"""
VALID = """'[{"name": "db.acme.io/failover", "priority": 11000}]'"""
INVALID = VALID.replace("db.acme.io/", "")
INVALID_DEPLOYMENT = DEPLOYMENT.replace("team: shop", f"usher.dev/eviction-responders: {INVALID}")
JSON_PATCH = f"""\
- op: add
  path: /spec/template/metadata/annotations/usher.dev~1eviction-responders
  value: {INVALID}
"""
COMPONENT = "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n"


def write_base(text, folder="base"):
    write({f"{folder}/kustomization.yaml": "resources: [db.yaml]\n", f"{folder}/db.yaml": text})


def inline_patch(kind, patch):
    return f"patches:\n- target: {{kind: {kind}}}\n  patch: {json.dumps(patch)}\n"
