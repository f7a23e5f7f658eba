"""The check for a policy that selects nothing, as ``usher explain`` shows it."""

from typing import Final

SELECTED_WORKLOADS: Final = "selected-workloads"
SELECTED_WORKLOADS_DOC: Final = """A policy should select one of the input's pods or workloads.

This is a note, which never fails the run. It needs a workload in the policy's namespace. Suppress
it if the policy is for pods that the input does not show, such as those of a chart or an operator.

Why: a policy with a mistyped selector is valid, and protects nothing.
Source: docs/validate-and-audit.md (Usher's own).
Admitted: {matchLabels: {app: web}} beside a Deployment whose pods have that label
Refused: {matchLabels: {app: wbe}} beside the same Deployment
"""
