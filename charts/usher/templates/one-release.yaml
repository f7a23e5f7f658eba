{{- include "usher.resolveValues" . -}}
{{- include "usher.refuseSecondRelease" . -}}
# The fixed name makes Helm reject a second release. Two controllers would conflict, and each
# webhook would deny the other controller's writes. The next upgrade reads the annotation.
{{- $annotations := dict "checksum/gate-route" (include "usher.gateRoute" .) }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "usher.metadata" (dict "root" . "name" "usher.dev:one-release-in-a-cluster" "annotations" $annotations "clusterWide" true) }}
rules: []
