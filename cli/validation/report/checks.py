"""The checks of ``usher validate``, in addition to the admission rules.

They cover what an API server rejects while decoding, and declarations that would have no effect.
The webhook admits the latter with a warning.
"""

from typing import Any, Final

from rules.model.partial_decoding import FIELD_TYPES as FIELD_TYPES  # noqa: PLC0414 - exported
from rules.rule import Enforcement, Rule
from rules.warnings import policies as policy_warnings

CHECKED_MENTIONS: Final = "checked-mentions"
SELECTED_WORKLOADS: Final = "selected-workloads"
READABLE_FILE: Final = "readable-file"
JSON_VALUES: Final = "json-values"
KNOWN_KIND: Final = "known-kind"
KNOWN_FIELDS: Final = "known-fields"
STORED_OBJECT: Final = "stored-object"
FITTING_PATCH: Final = "fitting-patch"
GIVEN_NAMESPACE: Final = "given-namespace"
EFFECTIVE_RESPONDERS: Final = policy_warnings.EFFECTIVE_RESPONDERS
SOUND_RBAC: Final = "sound-rbac"

_DOCUMENTS: Final[dict[str, tuple[str, Enforcement]]] = {
    READABLE_FILE: (
        """A manifest must be readable: valid YAML or JSON, of at most 32 MiB.

        The text is UTF-8, UTF-16 or UTF-32.

        Why: kubectl would stop at it. Other documents of the file are still validated. In a
        directory, a file that does not mention Usher is left out instead.
        Source: docs/validate-and-audit.md (Usher's own).
        Admitted: one object per document, with '---' between documents
        Refused: a file that was truncated; tabs for indentation; a Helm template
        """,
        Enforcement.DENY,
    ),
    JSON_VALUES: (
        """A YAML document must convert to exactly one JSON object.

        Why: the API uses JSON. Duplicate keys, non-string keys, custom tags, NaN, cyclic or
        exploding aliases and more than 100 levels are dropped, changed or refused on the way.
        Source: sigs.k8s.io/yaml, and the strict decoding of API servers.
        Admitted: anchors, aliases, merge keys and YAML's own tags
        Refused: {intent: Eviction, intent: Withdrawn}; a list of objects without {kind: List}
        """,
        Enforcement.DENY,
    ),
    FIELD_TYPES: (
        """Every field must have the type that the API gives it.

        Why: an API server cannot read the object otherwise (400 Bad Request).
        Source: v1alpha1/types.go; times are RFC 3339.
        Admitted: {priority: 10000}
        Refused: {priority: "10000"}
        """,
        Enforcement.DENY,
    ),
    KNOWN_KIND: (
        """An object must name its apiVersion and kind, and lifecycle.k8s.io has two kinds.

        Why: a misspelled kind or group would skip validation. Kinds of other groups are skipped.
        Source: v1alpha1/register.go.
        Admitted: {apiVersion: lifecycle.k8s.io/v1alpha1, kind: EvictionRequest}
        Refused: {apiVersion: lifecycle.k8s.io/v1alpha1, kind: EvictionRequst}
        """,
        Enforcement.DENY,
    ),
    KNOWN_FIELDS: (
        """An object should have no unknown fields and no unknown usher.dev annotations.

        In pods, only responder lists are checked. The value of usher.dev/responders-unblock,
        usher.dev/release and usher.dev/fail-closed should be 'true' or 'false'.

        Why: API servers drop unknown fields, so a misspelled one has no effect. This is an error,
        as with fieldValidation=Strict, and a warning with --no-strict or in 'usher audit'. In a
        policy it is always an error: podSelector: {app: db} would select every pod, and timezone
        would leave a window in UTC. In 'usher validate', so is a misspelled key for responders.
        Source: v1alpha1/types.go.
        Admitted: {requester: ops.acme.io/drain}
        Refused: {requestor: ops.acme.io/drain}
        """,
        Enforcement.DENY,
    ),
    STORED_OBJECT: (
        """An update must match exactly one stored object.

        Why: updates need both. Objects are matched by kind, namespace and name; if both sides
        have a single one, those two are compared.
        Source: docs/validate-and-audit.md (Usher's own).
        Admitted: --old with an object of the same kind, namespace and name
        Refused: --old without it, or with two of them
        """,
        Enforcement.DENY,
    ),
    FITTING_PATCH: (
        """A patch must apply cleanly to the stored object.

        Why: an API server rejects such a patch before admission.
        Source: RFC 6902; RFC 7386; sigs.k8s.io/structured-merge-diff.
        Admitted: {op: add, path: /metadata/labels/team, value: db}, where there are labels
        Refused: {op: remove, path: /spec/priority}, where there is none
        """,
        Enforcement.DENY,
    ),
    GIVEN_NAMESPACE: (
        """An object must have the namespace given by --namespace, or none.

        Why: kubectl rejects a mismatch.
        Source: k8s.io/cli-runtime, RequireNamespace.
        Admitted: --namespace db and an object of 'db', or one without a namespace
        Refused: --namespace db and an object of 'web'
        """,
        Enforcement.DENY,
    ),
    EFFECTIVE_RESPONDERS: (
        """Responders should be declared where the cluster looks for them: in pods or templates.

        Built-in responders should be spelled correctly, and surge should have the lowest priority.
        The label usher.dev/surge should be 'true' or 'false'. The webhook warns about these three,
        and about a misplaced surge label. In 'usher audit' and 'usher test', this is a warning.

        Why: responders or usher.dev/surge=true in a Deployment's own metadata have no effect.
        API servers without spec.evictionResponders drop it (--mode crd), and those that have it
        ignore the annotation (--mode native). Declare both to support both.
        Source: docs/validate-and-audit.md (Usher's own).
        Admitted: the annotation usher.dev/eviction-responders in spec.template.metadata
        Refused: the same in metadata of a Deployment; --mode crd and spec.evictionResponders alone
        """,
        Enforcement.DENY,
    ),
    policy_warnings.EFFECTIVE_POLICY: (
        """A policy should be able to do what it says.

        It should have wait or responders, spell built-in responders correctly, give surge the
        lowest priority, and have an atMost that spans the longest gap between its windows. Its
        durations should have units, and no false, empty or null field should change what it holds.
        A null label is an error, and so is a responder that would not run.

        The webhook cannot see nulls, but also warns if a feature that the policy needs is off, its
        namespace is excluded, or its atMost exceeds the cluster's limit. It warns too of a wait
        that selects every pod and has no condition.

        The webhook denies a write that sets or changes responders if the chart value
        registration.pods.policies is off, because no pod would get them.

        `usher validate`, `test` and `audit` report these too, by the cluster's settings or else the
        chart's defaults.

        Why: such a policy is valid, so its pods would look protected.
        Source: docs/policies.md (Usher's own).
        Admitted: {atMost: 21h, windows: [{from: "02:00", for: 3h}]}
        Refused: {atMost: 4h, windows: [{from: "02:00", for: 3h}]}
        """,
        Enforcement.WARN,
    ),
    SELECTED_WORKLOADS: (
        """A policy should select one of the input's pods or workloads.

        This is a note, which never fails the run. It needs a workload in the policy's namespace.
        Suppress it if the policy is for pods that the input does not show, such as those of a chart
        or an operator.

        Why: a policy with a mistyped selector is valid, and protects nothing.
        Source: docs/validate-and-audit.md (Usher's own).
        Admitted: {matchLabels: {app: web}} beside a Deployment whose pods have that label
        Refused: {matchLabels: {app: wbe}} beside the same Deployment
        """,
        Enforcement.AUDIT,
    ),
    CHECKED_MENTIONS: (
        """Each mention of Usher's API should be in a place where it can be judged.

        These are unchecked: a file that is no manifest, a template, an encrypted value, a
        placeholder, a value with another tool's tag, a file that cannot be read, a patch for a
        chart or another repository, a kustomization with Usher's objects that fails to build, and
        an error in a base that every known overlay corrects. In a repository that mentions Usher,
        so is a manifest that is binary or encrypted as a whole, unless it is only a generator's
        input. A placeholder is an error if it is piped in, or deployed as it is.

        This is a note, which fails the run, except with --no-fail-on-unchecked. Render the file and
        validate the result, and accept the file with --allow-unchecked.

        Why: an invalid value would pass in silence.
        Source: docs/validate-and-audit.md (Usher's own).
        Admitted: a policy in a manifest
        Refused: a policy in Jsonnet; {atMost: "{{ .Values.wait }}"}
        """,
        Enforcement.AUDIT,
    ),
    SOUND_RBAC: (
        """Each role and binding in --rbac must be valid and appear only once.

        Why: a missing or invalid role would make the identity guards decide wrongly.
        Source: pkg/apis/rbac/validation.
        Admitted: a RoleBinding to a Role or a ClusterRole
        Refused: a ClusterRoleBinding to a Role; a rule without verbs
        """,
        Enforcement.DENY,
    ),
}

CHECKS: Final[dict[str, Rule[Any]]] = {
    name: Rule(name=name, doc=doc, enforcement=enforcement)
    for name, (doc, enforcement) in _DOCUMENTS.items()
}
"""Every check by its id, documented as rules are."""
