{{- include "usher.resolveValues" . -}}
# The fixed name makes Helm reject a second release. Two controllers would conflict, and each
# webhook would deny the other controller's writes.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "usher.metadata" (dict "root" . "name" "usher.dev:one-release-in-a-cluster" "clusterWide" true) }}
rules: []
