#!/bin/sh
# Usage: complete.sh RESPONDER
# Waits for the turn of a responder of pod.yaml, and reports its completion, as the responder would.
# It needs the Role of rbac/responder.yaml.
set -eu
responder=$1
eviction=$("$(dirname "$0")/find-eviction.sh")

state="{.status.targetResponders[?(@.name==\"$responder\")].state}"
kubectl wait "$eviction" --for "jsonpath=$state=Active" --timeout 5m >/dev/null
echo "$responder is Active"

# The order of the entries can change, so look up the responder's own.
names=$(kubectl get "$eviction" -o 'jsonpath={range .status.responders[*]}{.name}{"\n"}{end}')
line=$(echo "$names" | grep -nxF "$responder" | cut -d: -f1)
entry=/status/responders/$((line - 1))
now=$(date -u +%Y-%m-%dT%H:%M:%SZ)
kubectl patch "$eviction" --subresource status --type json --patch "[
  {op: test, path: $entry/name, value: '$responder'},
  {op: add, path: $entry/completionTime, value: '$now'}]" >/dev/null
echo "$responder has completed"
