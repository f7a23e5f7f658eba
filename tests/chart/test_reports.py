"""The CronJob that judges what is stored."""

import yaml

from tests.chart.rendering import RELEASE, render
from tests.examples.shell import role_example


def test_nothing_is_judged_by_itself_unless_somebody_wants_it() -> None:
    assert render({}).all("CronJob") == []


def test_it_has_an_account_with_the_rights_of_the_page_and_no_others() -> None:
    found = render({"reports": {"enabled": True}})
    name = f"{RELEASE}-reports"
    (job,) = found.all("CronJob")
    spec = job["spec"]["jobTemplate"]["spec"]["template"]["spec"]
    assert spec["serviceAccountName"] == found.one("ServiceAccount", name)["metadata"]["name"]
    bindings = [each for each in found.all("ClusterRoleBinding") if name in str(each["subjects"])]
    assert [each["roleRef"]["name"] for each in bindings] == [name]
    assert name not in str([each["subjects"] for each in found.all("RoleBinding")])
    role = yaml.safe_load(role_example("audit"))
    assert found.one("ClusterRole", name)["rules"] == role["rules"]


def test_guards_judge_as_in_the_webhook() -> None:
    values = {"reports": {"enabled": True}, "enforce": {"target-exists": "off"}, "audit": True}
    (job,) = render(values).all("CronJob")
    (container,) = job["spec"]["jobTemplate"]["spec"]["template"]["spec"]["containers"]
    assert {"--report", "--enforce=target-exists=off", "--enforce=target-truth=audit"} <= {
        *container["args"]
    }
