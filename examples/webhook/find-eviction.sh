#!/bin/sh
# Prints the unfinished Eviction of pod.yaml's pod, as eviction/NAME.
# Finished Evictions stay for a while, so its name is not always pod-1-db-0.
set -eu
of_pod='.items[?(@.spec.target.pod.name=="db-0")]'
row='{.metadata.name} {.status.conditions[?(@.status=="True")].type}{"\n"}'
rows=$(kubectl get evictions -o "jsonpath={range $of_pod}$row{end}")
name=$(echo "$rows" | awk 'NF == 1 {print $1; exit}')
echo "eviction/${name:?the pod db-0 has no unfinished Eviction}"
