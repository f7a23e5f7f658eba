{{- include "usher.resolveValues" . -}}
{{- if .Values.reports.enabled }}
{{- $name := printf "%s-reports" (include "usher.fullname" .) }}
{{- $labels := set (include "usher.ownLabels" . | fromYaml) "app.kubernetes.io/name" $name }}
apiVersion: batch/v1
kind: CronJob
{{ include "usher.metadata" (dict "root" . "suffix" "-reports") }}
spec:
  schedule: {{ .Values.reports.schedule | quote }}
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 1
  jobTemplate:
    metadata:
      labels:
        {{- include "usher.merged" (list .Values.commonLabels $labels) | nindent 8 }}
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 3600
      template:
        metadata:
          labels:
            {{- include "usher.merged" (list .Values.commonLabels .Values.podLabels $labels) | nindent 12 }}
          {{- with .Values.podAnnotations }}
          annotations:
            {{- toYaml . | nindent 12 }}
          {{- end }}
        spec:
          restartPolicy: Never
          {{- include "usher.jobPod" (dict "root" . "account" $name) | nindent 10 }}
          containers:
            - name: audit
              {{- include "usher.jobContainer" (dict "root" . "resources" .Values.reports.resources) | nindent 14 }}
              args:
                - audit
                - --report
                {{- include "usher.commonLabelsFlag" . | nindent 16 }}
                {{- include "usher.logFlags" . | nindent 16 }}
{{- if .Values.serviceAccount.create }}
---
apiVersion: v1
kind: ServiceAccount
{{ include "usher.metadata" (dict "root" . "suffix" "-reports" "annotations" .Values.serviceAccount.annotations) }}
automountServiceAccountToken: false
{{- end }}
{{- if .Values.rbac.create }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "usher.metadata" (dict "root" . "suffix" "-reports" "clusterWide" true) }}
rules:
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictions, evictionrequests]
    verbs: [get, list]
  - apiGroups: [usher.dev]
    resources: [responderpolicies, clusterresponderpolicies]
    verbs: [list]
  - apiGroups: [""]
    resources: [pods, podtemplates, replicationcontrollers]
    verbs: [list]
  - apiGroups: [apps]
    resources: [daemonsets, deployments, replicasets, statefulsets]
    verbs: [list]
  - apiGroups: [batch]
    resources: [cronjobs, jobs]
    verbs: [list]
  # To judge by the settings that the chart publishes.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    verbs: [list]
  # The job writes whichever report kind the cluster serves.
  - apiGroups: [openreports.io]
    resources: [reports, clusterreports]
    verbs: [list, create, patch, delete]
  - apiGroups: [wgpolicyk8s.io]
    resources: [policyreports, clusterpolicyreports]
    verbs: [list, create, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
{{ include "usher.metadata" (dict "root" . "suffix" "-reports" "clusterWide" true) }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $name }}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }}}
{{- end }}
{{- end }}
