"""What the first pages repeat from other pages and from examples/ is the same there."""

import re

import yaml

from tests.docs import quick_start
from tests.docs.answer import Answer
from tests.examples.shell import ROOT, blocks, page


def test_quick_start_installs_as_the_install_page_does_but_with_surge():
    assert Answer("install.md", "The image").blocks("sh") == [quick_start.BUILD_IMAGE]
    without_surge = quick_start.INSTALL.replace(" --set surge.enabled=true", "")
    assert without_surge != quick_start.INSTALL
    assert [without_surge] == Answer("install.md", "The chart").blocks("sh")


def test_quick_start_shows_the_policies_that_it_applies_and_each_selects_only_its_demo():
    text = page("quick-start.md")
    applied = re.findall(r"^kubectl apply -f (\S+)", text, re.MULTILINE)
    created = re.findall(r"^kubectl create -f (\S+)", text, re.MULTILINE)
    assert applied
    for shown, policy_file, workload_file in zip(
        blocks(text, "yaml"), applied, created, strict=True
    ):
        policy = yaml.safe_load((ROOT / policy_file).read_bytes())
        workload = yaml.safe_load((ROOT / workload_file).read_bytes())
        labels = workload["spec"]["template"]["metadata"]["labels"]
        assert yaml.safe_load(shown) == policy
        assert policy["kind"] == "ResponderPolicy"
        assert policy["spec"]["podSelector"] == {"matchLabels": labels}
        assert labels["app"].startswith("usher-demo-")
