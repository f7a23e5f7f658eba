# The README's policy, and a Job for it to protect.
apiVersion: usher.dev/v1alpha1
kind: ResponderPolicy
metadata: {name: jobs}
spec:
  podSelector:
    matchExpressions: [{key: batch.kubernetes.io/job-name, operator: Exists}]
  wait: {atMost: 4h}
---
apiVersion: batch/v1
kind: Job
metadata: {name: backup}
spec:
  template:
    metadata:
      annotations:
        test.usher.dev/run-seconds: "30" # for the fake kubelet
    spec:
      nodeName: node-1
      restartPolicy: Never
      containers: [{name: backup, image: backup}]
