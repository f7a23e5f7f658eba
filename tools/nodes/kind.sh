#!/usr/bin/env bash
# Runs a command against a temporary kind cluster that has the images, built by Docker on their
# real bases. It does for machines with Docker what `python -m tools.nodes` does without.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

usher=registry.example.com/usher:$(sed -n 's/^appVersion: "\?\([^"]*\)"\?/\1/p' charts/usher/Chart.yaml)
docker build --tag "$usher" .
docker build --tag db-responder:1 --file examples/responder.Dockerfile .

KUBECONFIG=$(mktemp)
export KUBECONFIG USHER_TEST_KUBECONFIG=$KUBECONFIG KIND_CLUSTER_NAME=usher-$$
trap 'kind delete cluster; rm -f "$KUBECONFIG"' EXIT
kind create cluster --image kindest/node:v1.30.13 --wait 5m --config - <<END
apiVersion: kind.x-k8s.io/v1alpha4
kind: Cluster
nodes: [{role: control-plane}, {role: worker}, {role: worker}, {role: worker}]
END
kind load docker-image "$usher" db-responder:1
"$@"
