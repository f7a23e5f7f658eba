apiVersion: v2
name: usher
description: Graceful, coordinated pod eviction for any Kubernetes cluster, and its enforcement.
type: application
version: 0.17.0
appVersion: "0.17.0"
# Match conditions, pod replacement of native sidecars and unhealthyPodEvictionPolicy are all on
# since 1.30. The suffix lets in distributions with versions such as 1.31.2-gke.1.
kubeVersion: ">=1.30.0-0"
keywords: [admission, webhook, eviction, drain]
annotations:
  artifacthub.io/license: Apache-2.0
  artifacthub.io/category: security
