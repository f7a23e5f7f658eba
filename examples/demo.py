"""``make run``: a webhook on localhost with a throwaway certificate, and a few reviews for it.

The reviews are in ``tools/demo-reviews.yaml`` and ``examples/mutation.json``. The decisions and the
patch shown are the webhook's responses.
"""

import argparse
import base64
import json
import os
import re
import shlex
import signal
import socket
import ssl
import subprocess
import sys
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final, NamedTuple

import yaml
from rich.console import Console
from rich.padding import Padding
from rich.text import Text

from rules.text.times import format_time, parse_time

REVIEWS: Final = Path(__file__).parents[1] / "tools" / "demo-reviews.yaml"
LOG: Final = Path(__file__).parents[1] / "build" / "webhook.log"
WRITTEN_AT: Final = parse_time("2026-07-01T12:00:00Z")
_MUTATION: Final = Path(__file__).with_name("mutation.json")
_TIME: Final = re.compile(r"2026-07-01T\d\d:\d\d:\d\dZ")
_HOST: Final = "127.0.0.1"
_PORT: Final = 9443
_HEALTH_PORT: Final = 8080
_START_ATTEMPTS: Final = 3


class _Webhook(NamedTuple):
    process: subprocess.Popen[str]
    port: int
    health_port: int
    certificate: Path
    sample_review: str


def main() -> None:
    """Start the webhook and show its decisions. With ``--keep``, serve until Ctrl-C."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keep", action="store_true", help="keep serving until Ctrl-C")
    parser.add_argument(
        "--port", type=int, help=f"HTTPS port (default: {_PORT}, or a free one if that is in use)"
    )
    arguments = parser.parse_args()
    # SIGTERM must stop the webhook too, or it would keep its port.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with suppress(KeyboardInterrupt), ExitStack() as stack:
        webhook = _start_webhook(stack, arguments.port)
        show_verdicts(f"https://{_HOST}:{webhook.port}/validate", webhook.certificate)
        _show_mutation(f"https://{_HOST}:{webhook.port}/mutate", webhook.certificate)
        console = Console(highlight=False, markup=False, emoji=False, soft_wrap=True)
        console.print(f"\nReviews:    {REVIEWS}\nMutation:   {_MUTATION}\nServer log: {LOG}")
        if arguments.keep:
            if arguments.port is None and webhook.port != _PORT:
                console.print(f"\nPort {_PORT} is in use, so the webhook took port {webhook.port}.")
            _show_addresses(console, webhook)
            console.print("\nServing until Ctrl-C. To watch a real drain, run 'make playground'.")
            webhook.process.wait()


def _start_webhook(stack: ExitStack, requested_port: int | None) -> _Webhook:
    """Return once the webhook listens. ``stack`` stops it."""
    preferred_health_port = int(os.environ.get("USHER_HEALTH_PORT") or _HEALTH_PORT)
    LOG.parent.mkdir(exist_ok=True)
    # Another program can take a port between the check and the webhook's start.
    for _ in range(_START_ATTEMPTS):
        port = requested_port or _choose_port(_PORT if requested_port is None else 0)
        health_port = _choose_port(0 if preferred_health_port == port else preferred_health_port)
        process = _spawn(stack, port, health_port)
        if announced := _read_announcement(process):
            return _Webhook(process, port, health_port, *announced)
        process.wait()
        was_taken = _is_in_use(health_port) or (not requested_port and _is_in_use(port))
        if not was_taken:
            break
    sys.exit(f"The webhook did not start:\n{LOG.read_text()}")


def _choose_port(preferred: int) -> int:
    """Return ``preferred`` unless it is 0 or in use, and otherwise any free port."""
    if preferred and not _is_in_use(preferred):
        return preferred
    with socket.create_server((_HOST, 0)) as listener:
        return listener.getsockname()[1]


def _is_in_use(port: int) -> bool:
    # A client of "localhost" may reach another program on ::1, although 127.0.0.1 is free.
    with suppress(OSError), socket.create_connection(("localhost", port), timeout=1):
        return True
    with suppress(OSError), socket.create_server((_HOST, port)):
        return False
    return True


def _spawn(stack: ExitStack, port: int, health_port: int) -> subprocess.Popen[str]:
    command = [
        sys.executable, "-m", "cli.main", "serve", "--self-signed", "--offline",
        "--bind", _HOST, "--port", str(port),
        "--health-bind", _HOST, "--health-port", str(health_port), "--drain-seconds", "0",
    ]  # fmt: skip
    # `make run` installs only the dependencies, and the webhook's client uses the SDK.
    environment = os.environ | {"PYTHONPATH": str(Path(__file__).parents[1] / "sdk")}
    with LOG.open("w") as log:
        process = subprocess.Popen(  # noqa: S603
            command, env=environment, stdout=subprocess.PIPE, stderr=log, text=True
        )
    stack.enter_context(process)
    stack.callback(process.terminate)
    return process


def _read_announcement(process: subprocess.Popen[str]) -> tuple[Path, str] | None:
    """Wait for the webhook's curl example. Return its CA file and review, or None if it exits."""
    output = ""
    for line in process.stdout or ():
        output += line
        if found := re.search(r"certificate: (.+)\n.*\n *curl .* -d '(.+)' ", output):
            return Path(found[1]), found[2]
    return None


def _show_addresses(console: Console, webhook: _Webhook) -> None:
    url = f"https://localhost:{webhook.port}/validate"
    metrics = f"http://{_HOST}:{webhook.health_port}/metrics"
    console.print(f"Webhook:    {url}\nIts CA:     {webhook.certificate}\nMetrics:    {metrics}")
    # Without --noproxy, curl sends even a request for localhost to a configured proxy.
    curl = ["curl", "--noproxy", "*"]
    review = ["-H", "Content-Type: application/json", "-d", webhook.sample_review]
    console.print("\nTry it, in another terminal:")
    console.print(f"  {shlex.join([*curl, '--cacert', str(webhook.certificate), *review, url])}")
    console.print(f"  {shlex.join([*curl, metrics])}")


def show_verdicts(url: str, certificate: Path) -> None:
    """Send every sample review to ``url`` and print the response."""
    console = Console(highlight=False)
    families = {each["title"]: each["family"] for each in yaml.safe_load(REVIEWS.read_text())}
    family = None
    for title, review in reviews(datetime.now(UTC)):  # noqa: TID251 - a real client
        response = _send(url, certificate, json.dumps(review).encode())
        if families[title] != family:
            family = families[title]
            console.print(f"\n{family}", style="bold")
        verdict = "[green]allowed[/]" if response["allowed"] else "[red]denied[/] "
        console.print(f"  {verdict}  {title}")
        for cause in response.get("status", {}).get("details", {}).get("causes", ()):
            text = Text(f"{cause['field']}: {cause['message']}", style="dim")
            console.print(Padding.indent(text, 11))


def _show_mutation(url: str, certificate: Path) -> None:
    """Send a review to the mutating webhook, and print the decoded JSON patch of its response."""
    response = _send(url, certificate, _MUTATION.read_bytes())
    console = Console(highlight=False)
    console.print("\nMutation (the JSON patch from /mutate)", style="bold")
    console.print("  [yellow]patched[/]  an update of a request leaves out the UID of its pod")
    for step in json.loads(base64.b64decode(response["patch"])):
        text = Text(f"{step['op']} {step['path']}: {json.dumps(step['value'])}", style="dim")
        console.print(Padding.indent(text, 11))


def _send(url: str, certificate: Path, review: bytes) -> Any:
    """Post an AdmissionReview, and return the ``response`` of the answer."""
    trust = ssl.create_default_context(cafile=str(certificate))
    without_proxy = urllib.request.build_opener(
        urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=trust)
    )
    request = urllib.request.Request(  # noqa: S310 - https, to our own server
        url, review, {"Content-Type": "application/json"}
    )
    with without_proxy.open(request) as answer:
        return json.load(answer)["response"]


def reviews(now: datetime) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield the sample reviews as an API server would send them at ``now``."""
    delta = now - WRITTEN_AT
    text = _TIME.sub(
        lambda found: format_time(parse_time(found.group()) + delta), REVIEWS.read_text()
    )
    for number, sample in enumerate(yaml.safe_load(text)):
        group, _, version = sample["object"]["apiVersion"].rpartition("/")
        resource = f"{sample['kind'].lower()}s"
        yield (
            sample["title"],
            {
                "apiVersion": "admission.k8s.io/v1",
                "kind": "AdmissionReview",
                "request": {
                    "uid": f"sample-{number}",
                    "kind": {"group": group, "version": version, "kind": sample["kind"]},
                    "resource": {"group": group, "version": version, "resource": resource},
                    "subResource": sample.get("subresource", ""),
                    "name": sample["object"]["metadata"]["name"],
                    "namespace": sample["object"]["metadata"]["namespace"],
                    "operation": sample["operation"],
                    "userInfo": {"username": sample["user"]},
                    "object": sample["object"],
                    "oldObject": sample.get("oldObject"),
                    "dryRun": False,
                },
            },
        )


if __name__ == "__main__":
    main()
