"""Types the commands of docs/admission-webhook.md, and compares their output with the page."""

import re

from tests.docs.answer import Answer
from tests.e2e.waiting import eventually
from tests.examples.shell import page

PAGE = "admission-webhook.md"
_USHER = "system:serviceaccount:usher-system:usher"
_DENIAL = r"\(rules? [a-z-]+|\[[a-z-]+\]"


def transcript(heading, page_name=PAGE):
    """Return each command under a heading, with the output that the page shows for it."""
    text = "".join(Answer(page_name, heading).blocks("console"))
    return re.findall(r"^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)", text, re.MULTILINE)


def shows(output, shown):
    """Whether the output has the shown text. An ellipsis stands for any text."""
    parts = (re.escape(part.strip()) for part in shown.split("…"))
    return bool(re.search(".*".join(parts), output, re.DOTALL))


def _type(terminal, command, shown):
    """Run a command, which must fail exactly if the page shows the name of a rule."""
    if "--dry-run" in command:
        # After a rollout, a pod of the previous revision may answer for a moment.
        eventually(lambda: shows(terminal.run(command, exit_codes=(0, 1)), shown), command)
    output = terminal.run(command, exit_codes=(1,) if re.search(_DENIAL, shown) else (0,))
    assert shows(output, shown), output


def _check_installation(terminal):
    """What the page and the troubleshooting page say about it."""
    for action in ("patch deployments", "get secrets", "list secrets"):
        terminal.run(f"kubectl auth can-i {action} --as {_USHER}", exit_codes=(1,))
    report = " ".join(terminal.run("usher check", exit_codes=(1,)).split())
    (flag,) = re.findall(r"--ignore gate-[a-z-]+", report)
    assert flag in page("troubleshooting.md")
    terminal.run(f"usher check {flag}")


def _check_eviction(terminal):
    states = "jsonpath={.status.targetResponders[0:2].state}"
    assert terminal.run(f"kubectl get -f eviction.yaml -o '{states}'") == "Completed Completed"
    eventually(lambda: "db-0" not in terminal.run("kubectl get pods"), "the pod is gone")


def _check_containers_without_controller(terminal):
    names = "jsonpath={.spec.template.spec.containers[*].name}"
    assert terminal.run(f"kubectl get deployment usher -n usher-system -o '{names}'") == "webhook"
    _type(terminal, *transcript("Get a denial from each rule family")[0])


_CHECKS = {
    "Install": _check_installation,
    "Evict the pod": _check_eviction,
    "Run without the controller": _check_containers_without_controller,
}


def follow_guide(terminal, install_flags=""):
    """Run all commands in the page's order. ``install_flags`` are added to ``helm install``."""
    headings = re.findall(r"^## (.*)", page(PAGE), re.MULTILINE)
    headings.remove("Try it without a cluster")  # test_try_the_rules.py runs that
    assert _CHECKS.keys() <= set(headings)
    for heading in headings:
        for command, shown in transcript(heading):
            flags = install_flags if command.startswith("helm install") else ""
            _type(terminal, f"{command} {flags}", shown)
        if heading in _CHECKS:
            _CHECKS[heading](terminal)
