"""Released names of this package that have moved. ``rules/_aliases.py`` describes the format."""

from rules._aliases import install

ALIASES: dict[str, str] = {
    "rules.turns:Turn": "rules.turns:ActiveResponder",
    "rules.api:Shape": "rules.api:ApiType",
    "rules.requests": "rules.request_metadata",
    "rules.recall": "rules.memoize",
    "rules.memoize:recalled": "rules.memoize:memoized",
    "rules.budgets:guards_of": "rules.budgets:budgets_for_pod",
    "rules.crd.cel:ruled": "rules.crd.cel:with_cel_rules",
    "rules.declared:Declared": "rules.declared:ConstraintViolation",
    "rules.evaluate:Inquiry": "rules.evaluate:Validation",
    "rules.facts:lawful_target": "rules.facts:target_lookup",
    "rules.facts:Target": "rules.facts:TargetPods",
    "rules.facts:EvictionRight": "rules.facts:EvictionAccessLookup",
    "rules.facts:Right": "rules.facts:EvictionAccess",
    "rules.facts:Who": "rules.facts:UserLookup",
    "rules.facts:Question": "rules.facts:Lookup",
    "rules.facts:Answer": "rules.facts:LookupResult",
    "rules.mutate:Made": "rules.mutate:AppliedMutation",
    "rules.mutate:Revision": "rules.mutate:MutationResult",
    "rules.mutate:Draft": "rules.mutate:MutationRun",
    "rules.mutation:Setting": "rules.mutation:MutationContext",
    "rules.mutation:Change": "rules.mutation:FieldChange",
    "rules.mutation:Amend": "rules.mutation:Mutator",
    "rules.mutation:AsksFor": "rules.mutation:MutationLookups",
    "rules.patch:Step": "rules.patch:PatchOperation",
    "rules.reports:Report": "rules.reports:ResponderReport",
    "rules.request:Judged": "rules.request:ValidatedObject",
    "rules.rule:Outcome": "rules.rule:DenialReason",
    "rules.rule:Asks": "rules.rule:CheckLookups",
    "rules.states:Step": "rules.states:ResponderStep",
    "rules.states:Progress": "rules.states:StateTransition",
    "rules.states:heard_from": "rules.states:last_activity_time",
    "rules.states:is_present": "rules.states:is_near_now",
    "rules.states:silent_until": "rules.states:heartbeat_deadline",
    "rules.states:present_detail": "rules.states:clock_skew_detail",
    "rules.budgets:DisruptionBudget.wants_all": "never_allows_disruption",
    "rules.rule:Rule.may_judge": "is_affected_by",
}

install(ALIASES)
