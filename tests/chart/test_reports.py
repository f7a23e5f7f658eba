"""The CronJob that audits stored objects."""

import yaml

from tests.examples.shell import role_example
from tools.generate.rendering import RELEASE, render


def test_report_cron_job_is_disabled_by_default() -> None:
    assert render({}).all("CronJob") == []


def test_report_job_has_exactly_the_documented_permissions() -> None:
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
