"""kubectl and Usher get the same kubeconfig, and a real API server says who each of them is."""

import asyncio
import json
import os
import subprocess
import sys
from base64 import b64encode
from contextlib import aclosing
from pathlib import Path
from string import Template

import pytest
import yaml

from cli.command_line.model import typed_command
from cli.connection.clients import ClusterOptions, connect
from cli.terminal.exits import InputError
from cluster.caches.store import decode_metadata
from cluster.connection.kubeconfig import ConfigurationError, find_kubeconfig
from cluster.failures import ClusterFailure
from cluster.resources import NAMESPACES, Resource
from tests.cluster.authority import Signed
from tests.fakes.programs.socks_proxy import socks_proxy
from tools.binaries.cache import CACHE_VARIABLE, cache_folder
from tools.controlplane import ControlPlane, Mode

pytestmark = pytest.mark.e2e

INPUTS = Path(__file__).parents[1] / "cli" / "inputs"
REVIEWS = Resource("authentication.k8s.io", "v1", "selfsubjectreviews")
CLIENT_CA = Signed.make("clients", is_authority=True)
JANE = Signed.make("jane", CLIENT_CA)
V1 = "client.authentication.k8s.io/v1"
PLUGIN = """#!/bin/sh
printf %s "$KUBERNETES_EXEC_INFO" > "${0%/*}/info.json"
cat "${0%/*}/${1:-$ANSWER}.json"
"""
CERTIFICATE = "client-certificate: jane.crt, client-key: jane.key"
CA = "certificate-authority: ca.crt"


def config(user="token: $admin", cluster=CA):
    return f"""apiVersion: v1
kind: Config
current-context: test
contexts:
- {{name: test, context: {{cluster: test, user: test}}}}
- {{name: other, context: {{cluster: test, user: other}}}}
clusters: [{{name: test, cluster: {{server: $server, {cluster}}}}}]
users: [{{name: test, user: {{{user}}}}}, {{name: other, user: {{token: $drainer}}}}]
"""


def plugin(fields="args: [token]", command="./plugin", mode="Never", version=V1):
    return f"exec: {{apiVersion: {version}, command: {command}, interactiveMode: {mode}, {fields}}}"


# The kubeconfig, the expected user (None: both must fail), and flags.
CASES = {
    "token": (config(), "admin"),
    "wrong token": (config("token: wrong"), None),
    "token file with CRLF": (config("tokenFile: viewer.token"), "viewer"),
    "token file beats token": (config("token: $admin, tokenFile: viewer.token"), "viewer"),
    "token and missing file": (config("token: $admin, tokenFile: missing"), "admin"),
    "missing token file": (config("tokenFile: missing"), None),
    "token and password": (config("token: $admin, username: a, password: b"), None),
    "certificate files": (config(CERTIFICATE), "jane"),
    "certificate data": (config("client-certificate-data: $crt, client-key-data: $key"), "jane"),
    "certificate twice": (config(f"{CERTIFICATE}, client-certificate-data: $crt"), None),
    "certificate without key": (config("client-certificate: jane.crt"), None),
    "as with details": (
        config(
            "token: $admin, as: bob, as-uid: u, as-groups: [a, b], as-user-extra: {a.io/k: [v, w]}"
        ),
        "bob",
    ),
    "as not ASCII": (config("token: $admin, as: jürgen"), "jürgen"),
    "as forbidden": (config("token: $drainer, as: admin"), None),
    "groups without user": (config("token: $admin, as-groups: [a]"), None),
    "flags": (config(), "bob", "--as=bob", "--as-group=a", "--as-group=b", "--as-uid=u"),
    "flag keeps groups": (config("token: $admin, as: al, as-groups: [a]"), "bob", "--as=bob"),
    "flag sets groups": (config("token: $admin, as: al, as-groups: [a]"), "al", "--as-group=b"),
    "context": (config(), "drainer", "--context=other"),
    "plugin token": (config(plugin("args: [token], env: null")), "viewer"),
    "plugin certificate": (config(plugin("env: [{name: ANSWER, value: certificate}]")), "jane"),
    "plugin fails": (config(plugin("args: [missing]")), None),
    "plugin missing": (config(plugin(command="./missing")), None),
    "plugin of another version": (config(plugin(version=f"{V1}beta1")), None),
    "plugin needs a terminal": (config(plugin(mode="Always")), None),
    "token beats plugin": (config(f"token: $admin, {plugin()}"), "admin"),
    "certificate beats plugin": (config(f"{CERTIFICATE}, {plugin()}"), "jane"),
    "unknown provider": (config("token: $admin, auth-provider: {name: other}"), None),
    "CA data": (config(cluster="certificate-authority-data: $ca"), "admin"),
    "wrong CA": (config(cluster="certificate-authority: jane.crt"), None),
    "no CA": (config(cluster=""), None),
    "insecure": (config(cluster="insecure-skip-tls-verify: true"), "admin"),
    "insecure as a string": (config(cluster="insecure-skip-tls-verify: 'false'"), None),
    "insecure with CA": (config(cluster=f"{CA}, insecure-skip-tls-verify: true"), None),
    "wrong server name": (config(cluster=f"{CA}, tls-server-name: other.invalid"), None),
    "final separator": (config() + "---\n", "admin"),
    "BOM and CRLF": ("\ufeff" + config().replace("\n", "\r\n"), "admin"),
    "unknown field": (config() + "color: blue\n", "admin"),
    "duplicate key": (config() + "current-context: other\n", "drainer"),
}


@pytest.fixture(scope="module")
def plane(tmp_path_factory):
    authority = tmp_path_factory.mktemp("clients") / "ca.crt"
    authority.write_bytes(CLIENT_CA.pem)
    with ControlPlane(Mode.CRD_1_30, extra_arguments=[f"--client-ca-file={authority}"]) as running:
        yield running


@pytest.fixture
def write(plane, tmp_path, monkeypatch):
    """Write a kubeconfig into ~/.kube, beside the files that it refers to."""
    monkeypatch.setenv(CACHE_VARIABLE, str(cache_folder()))  # or each test downloads kubectl
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("KUBECONFIG", raising=False)
    folder = tmp_path / ".kube"
    folder.mkdir()
    ca, crt, key = plane.ca_file.read_text(), JANE.pem.decode(), JANE.key_pem.decode()
    files = {"ca.crt": ca, "jane.crt": crt, "jane.key": key, "plugin": PLUGIN}
    files["viewer.token"] = plane.token("viewer") + "\r\n"
    for name, status in {
        "token.json": {"token": plane.token("viewer")},
        "certificate.json": {"clientCertificateData": crt, "clientKeyData": key},
    }.items():
        files[name] = json.dumps({"apiVersion": V1, "kind": "ExecCredential", "status": status})
    for name, text in files.items():
        (folder / name).write_text(text)
    (folder / "plugin").chmod(0o700)
    values = {"server": plane.url, "admin": plane.token(), "drainer": plane.token("drainer")}
    for name, pem in {"ca": ca, "crt": crt, "key": key}.items():
        values[name] = b64encode(pem.encode()).decode()

    def write(text, name="config"):
        quoted = {key: json.dumps(value) for key, value in values.items()}
        (folder / name).write_text(Template(text).substitute(quoted), "utf-8")
        return folder / name

    return write


def kubectl_identity(plane, *flags, stdin=b""):
    command = [plane.binary("kubectl"), "auth", "whoami", "-o", "json", *flags]
    run = subprocess.run(command, input=stdin, stdout=subprocess.PIPE, check=False, timeout=120)
    return None if run.returncode else json.loads(run.stdout)["status"]["userInfo"]


def usher_identity(*flags):
    async def review(options):
        async with connect(options.load_kubeconfig(), "usher-test") as cluster:
            return await cluster.create(REVIEWS, "", {})

    parsed = []

    @typed_command("whoami", ClusterOptions)
    def command(options):
        parsed.append(options)

    command.main(list(flags), standalone_mode=False)
    try:
        return asyncio.run(review(*parsed))["status"]["userInfo"]
    except (InputError, ConfigurationError, ClusterFailure) as error:
        print(error)
        return None


def assert_both_are(plane, user, *flags):
    identity = kubectl_identity(plane, *flags)
    assert usher_identity(*flags) == identity
    assert (identity and identity["username"]) == user


@pytest.mark.parametrize("case", CASES)
def test_kubectl_and_usher_get_the_same_identity_or_both_fail(plane, write, case):
    text, user, *flags = CASES[case]
    assert_both_are(plane, user, f"--kubeconfig={write(text)}", *flags)


@pytest.mark.parametrize(
    ("name", "user"), [("kubeconfig-as.yaml", "viewer"), ("kubeconfig-token-file.yaml", "admin")]
)
def test_sample_kubeconfigs_give_the_same_identity_as_kubectl(plane, write, name, user):
    for each in ("token.txt", name):
        text = (INPUTS / each).read_text().replace("ADMIN-TOKEN", plane.token())
        file = write(text.replace("https://localhost:PORT", plane.url), each)
    assert_both_are(plane, user, f"--kubeconfig={file}")


def test_json_kubeconfig_with_tabs_is_read_from_the_home_folder(plane, write):
    write(json.dumps(yaml.safe_load(write(config()).read_text()), indent="\t"))
    assert_both_are(plane, "admin")


def test_first_of_merged_files_wins(plane, write, monkeypatch):
    first = write("users: [{name: test, user: {token: $drainer}}]", "first")
    monkeypatch.setenv("KUBECONFIG", f"{first}:{first}.missing:{write(config())}")
    assert_both_are(plane, "drainer")


def test_kubeconfig_can_be_read_from_a_pipe(plane, write):
    content = write(CASES["CA data"][0]).read_bytes()
    reading, writing = os.pipe()
    os.write(writing, content)
    os.close(writing)
    identity = usher_identity(f"--kubeconfig=/dev/fd/{reading}")
    os.close(reading)
    assert identity["username"] == "admin"
    flags = (f"--server={plane.url}", "--kubeconfig=/dev/stdin")
    assert identity == kubectl_identity(plane, *flags, stdin=content)


def test_plugin_gets_the_same_cluster_info(plane, write):
    extension = "extensions: [{name: client.authentication.k8s.io/exec, extension: {audience: a}}]"
    file = write(config(plugin("args: [token], provideClusterInfo: true"), f"{CA}, {extension}"))
    info = file.with_name("info.json")
    assert kubectl_identity(plane)
    expected = json.loads(info.read_text())
    info.unlink()
    assert usher_identity()
    assert json.loads(info.read_text()) == expected


def test_identity_for_offline_validation_is_not_impersonated(write, monkeypatch):
    write(config())
    monkeypatch.setenv("USHER_AS", "bob")
    assert usher_identity(f"--config={write('as: bob', 'usher.yaml')}")["username"] == "admin"


@pytest.fixture
def socks(plane, write, monkeypatch):
    """Return a function that sets a proxy, behind which alone the server's name resolves."""
    for name in ("NO_PROXY", "no_proxy"):
        monkeypatch.delenv(name, raising=False)

    def use(setting, start):
        url = f"{start}@{proxy.address}"
        cluster = f"{CA}, tls-server-name: kubernetes"
        if setting == "proxy-url":
            cluster += f", proxy-url: '{url}'"
        else:
            monkeypatch.setenv(setting, url)
        write(config(cluster=cluster).replace("$server", "'https://api.invalid'"))
        return proxy

    with socks_proxy(plane.port, login=("ops", "p@ss")) as proxy:
        yield use


@pytest.mark.parametrize("setting", ["proxy-url", "HTTPS_PROXY"])
def test_kubectl_and_usher_connect_through_a_socks_proxy(plane, socks, setting):
    proxy = socks(setting, "socks5://ops:p%40ss")
    assert_both_are(plane, "admin")
    assert set(proxy.targets) == {("api.invalid", 443)}


async def test_watch_streams_through_a_socks_proxy(socks):
    socks("proxy-url", "socks5://ops:p%40ss")
    async with (
        asyncio.timeout(120),
        connect(find_kubeconfig(None, "", os.environ), "usher-test") as cluster,
        aclosing(cluster.watch(NAMESPACES, "0", opened=lambda: None)) as events,
    ):
        await anext(events)
        await cluster.create(NAMESPACES, "", {"metadata": {"name": "behind-socks"}})
        async for event in events:
            if decode_metadata(event.object).name == "behind-socks":
                return
    pytest.fail("the watch ended before the new namespace appeared")


@pytest.mark.parametrize(
    ("start", "code", "words"),
    [("socks5://ops:secret", 3, "authentication failure"), ("socks4://ops:secret", 2, "socks5://")],
)
def test_command_blames_the_variable_that_names_a_bad_proxy(socks, start, code, words):
    socks("HTTPS_PROXY", start)
    command = [Path(sys.executable).with_name("usher"), "status"]
    run = subprocess.run(command, capture_output=True, text=True, check=False, timeout=120)
    assert run.returncode == code
    assert words in run.stderr
    assert "HTTPS_PROXY" in run.stderr
    assert "kubeconfig" not in run.stderr
    assert "secret" not in run.stderr
