"""An encrypted manifest is unchecked, but only in a repository that mentions Usher."""

import gzip
import random
from pathlib import Path

import pytest

from tests.cli.gitops.runs import FLAG, HOOK, POLICY, printed_flags, validate, write

VALUE = "ENC[AES256_GCM,data:YQ==,iv:YQ==,tag:YQ==,type:str]"
SOPS = f"apiVersion: {VALUE}\nkind: {VALUE}\nmetadata: {{name: a}}\nsops: {{mac: a}}\n"
GIT_CRYPT = b"\0GITCRYPT\0" + random.Random(1).randbytes(400)
OPAQUE = {
    "git-crypt": GIT_CRYPT,
    "git-crypt-that-is-valid-utf-16": b"\0GITCRYPT\0" + b"\x91\x92" * 20,
    "no-null": bytes(range(1, 256)),
    "gzip": gzip.compress(POLICY.encode() * 9, mtime=0),
    "ansible-vault": b"$ANSIBLE_VAULT;1.1;AES256\n6162\n",
    "age": b"-----BEGIN AGE ENCRYPTED FILE-----\nYWdl\n-----END AGE ENCRYPTED FILE-----\n",
    "sops": f"{SOPS}spec:\n  wait:\n    atMost: {VALUE}\n".encode(),
    "sops-binary": f'{{\n\t"data": "{VALUE}",\n\t"sops": {{"mac": "a"}}\n}}'.encode(),
}


@pytest.fixture(autouse=True)
def repository(usher, standalone_kustomize):
    write({".git/HEAD": "", "app/pod.yaml": "kind: Other", ".hidden/pod.yaml": "kind: Other"})


@pytest.mark.parametrize("content", OPAQUE.values(), ids=OPAQUE)
@pytest.mark.parametrize("name", ["app/a.yaml", ".hidden/a.yaml"])
def test_encrypted_manifest_is_unchecked_once_the_repository_mentions_usher(usher, name, content):
    Path(name).write_bytes(content)
    searches = [["."], [*HOOK, name]]
    assert [usher("validate", *each).exit_code for each in searches] == [0, 0]
    write({"policies/db.yaml": POLICY})
    for each in searches:
        code, found, _ = validate(usher, FLAG, *each)
        assert (code, found[-1]) == (1, f"{name}:1 note checked-mentions")
    assert usher("validate", *printed_flags(usher("validate", ".")), ".").exit_code == 0


def test_named_manifest_that_is_not_text_is_an_error(usher):
    Path("app/a.yaml").write_bytes(GIT_CRYPT)
    assert usher("validate", "app/a.yaml").exit_code == 2


def test_encrypted_file_or_kubernetes_eviction_is_no_mention(usher):
    write({"app/eviction.yaml": "apiVersion: policy/v1\nkind: Eviction\nmetadata: {name: a}"})
    for name in ("app/a.yaml", ".hidden/a.yaml"):
        Path(name).write_bytes(GIT_CRYPT)
    assert validate(usher, FLAG, "app")[:2] == (0, [])


def test_encrypted_resource_of_a_selected_overlay_is_unchecked(usher):
    write({"db.yaml": POLICY, "prod/kustomization.yaml": "resources: [../app/a.yaml]"})
    Path("app/a.yaml").write_bytes(GIT_CRYPT)
    expected = (1, ["prod/kustomization.yaml:1 note checked-mentions"])
    assert validate(usher, FLAG, "prod")[:2] == expected


def test_encrypted_file_that_cannot_be_one_of_ushers_objects_passes(usher):
    write({"db.yaml": POLICY, "secret.yaml": f"{SOPS}stringData:\n  password: {VALUE}\n"})
    write({"app/kustomization.yaml": "secretGenerator: [{name: a, files: [key.json]}]"})
    for name in ("app/key.json", "app/key.pem"):
        Path(name).write_bytes(GIT_CRYPT)
    assert validate(usher, FLAG, ".")[:2] == (0, [])
