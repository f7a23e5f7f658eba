# Exports EvictionRequests and Evictions every hour. Set the image, and create the
# PersistentVolumeClaim usher-backup. See docs/backup.md.
apiVersion: v1
kind: ServiceAccount
metadata: {name: usher-backup, namespace: usher-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: usher-backup}
rules:
  - {apiGroups: [lifecycle.k8s.io], resources: [evictions, evictionrequests], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: usher-backup}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: usher-backup}
subjects: [{kind: ServiceAccount, name: usher-backup, namespace: usher-system}]
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: usher-backup, namespace: usher-system}
spec:
  schedule: "17 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template:
        spec:
          serviceAccountName: usher-backup
          restartPolicy: Never
          securityContext: {runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
          containers:
            - name: export
              image: registry.example.com/team/usher:VERSION
              # The file must not exist yet, so it is named after the pod.
              args: [export, /backup/$(POD).jsonl]
              env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
              securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
              volumeMounts: [{name: backup, mountPath: /backup}]
          volumes: [{name: backup, persistentVolumeClaim: {claimName: usher-backup}}]
