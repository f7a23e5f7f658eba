"""``make run``: a webhook on localhost with a throwaway certificate, and a few reviews for it.

The reviews are in ``tools/demo-reviews.yaml``. The decisions shown are the webhook's responses.
"""

import argparse
import json
import re
import signal
import ssl
import subprocess
import sys
import urllib.request
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final

import yaml
from rich.console import Console
from rich.padding import Padding
from rich.text import Text

from rules._text.times import format_time, parse_time

REVIEWS: Final = Path(__file__).parents[1] / "tools" / "demo-reviews.yaml"
LOG: Final = Path(__file__).parents[1] / "build" / "webhook.log"
WRITTEN_AT: Final = parse_time("2026-07-01T12:00:00Z")
_TIME: Final = re.compile(r"2026-07-01T\d\d:\d\d:\d\dZ")


def main() -> None:
    """Start the webhook and show its decisions. With ``--keep``, serve until Ctrl-C."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keep", action="store_true", help="keep serving until Ctrl-C")
    parser.add_argument("--port", type=int, default=9443, help="HTTPS port (default: 9443)")
    arguments = parser.parse_args()
    command = [
        sys.executable, "-m", "cli.main", "serve", "--self-signed", "--offline",
        "--bind", "127.0.0.1", "--health-bind", "127.0.0.1",
        "--port", str(arguments.port), "--drain-seconds", "0",
    ]  # fmt: skip
    # SIGTERM must stop the webhook too, or it would keep its port.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    LOG.parent.mkdir(exist_ok=True)
    with LOG.open("w") as log:
        server = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, text=True)  # noqa: S603
    try:
        certificate = _announced_certificate(server)
        url = f"https://localhost:{arguments.port}/validate"
        show_verdicts(url, certificate)
        console = Console(highlight=False, markup=False, soft_wrap=True)
        console.print(f"\nReviews:    {REVIEWS}\nServer log: {LOG}")
        if arguments.keep:
            console.print(f"Webhook:    {url}\nIts CA:     {certificate}")
            console.print("Metrics:    http://127.0.0.1:8080/metrics")
            console.print("\nServing until Ctrl-C. To watch a real drain, run 'make playground'.")
            server.wait()
    except KeyboardInterrupt:
        pass
    finally:
        server.terminate()
        server.wait()


def _announced_certificate(server: "subprocess.Popen[str]") -> Path:
    """Wait until the server prints its curl example, and return the CA file named there."""
    for line in server.stdout or ():
        if found := re.search(r"--cacert (\S+)", line):
            return Path(found[1])
    sys.exit(f"The webhook did not start:\n{LOG.read_text()}")


def show_verdicts(url: str, certificate: Path) -> None:
    """Send every sample review to ``url`` and print the response."""
    trust = ssl.create_default_context(cafile=str(certificate))
    console = Console(highlight=False)
    families = {each["title"]: each["family"] for each in yaml.safe_load(REVIEWS.read_text())}
    family = None
    for title, review in reviews(datetime.now(UTC)):  # noqa: TID251 - a real client
        request = urllib.request.Request(  # noqa: S310 - https, to our own server
            url, json.dumps(review).encode(), {"Content-Type": "application/json"}
        )
        with urllib.request.urlopen(request, context=trust) as answer:  # noqa: S310
            response = json.load(answer)["response"]
        if families[title] != family:
            family = families[title]
            console.print(f"\n{family}", style="bold")
        verdict = "[green]allowed[/]" if response["allowed"] else "[red]denied[/] "
        console.print(f"  {verdict}  {title}")
        for cause in response.get("status", {}).get("details", {}).get("causes", ()):
            text = Text(f"{cause['field']}: {cause['message']}", style="dim")
            console.print(Padding.indent(text, 11))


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
