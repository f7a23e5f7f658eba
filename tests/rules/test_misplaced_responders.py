"""A list of responders in a workload's own metadata protects no pod."""

import pytest

from rules.field import Path
from rules.model.api import RESPONDERS_ANNOTATION, Pod
from rules.model.decode import decode_model
from rules.warnings.misplaced_responders import misplaced_responder_warnings
from tests.builders.policy_manifests import FAILOVER
from tests.builders.responder_pods import annotated, with_field

LISTED = {RESPONDERS_ANNOTATION: "[]"}


def remedies(annotations, template):
    pod = decode_model(Pod, template)
    return [
        each.remedy for each in misplaced_responder_warnings(annotations, pod, Path("template"))
    ]


def test_warning_names_the_place_in_the_template():
    (remedy,) = remedies(LISTED, {})
    assert remedy.startswith(f"move it to template.metadata.annotations[{RESPONDERS_ANNOTATION}]")


@pytest.mark.parametrize(
    ("annotations", "template"),
    [({"other": "[]"}, {}), (LISTED, annotated(FAILOVER)), (LISTED, with_field(FAILOVER))],
)
def test_other_annotation_or_copy_of_the_templates_list_gets_no_warning(annotations, template):
    assert remedies(annotations, template) == []
