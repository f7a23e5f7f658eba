# A Job that runs for one minute, for docs/quick-start.md.
apiVersion: batch/v1
kind: Job
metadata: {name: usher-demo-job}
spec:
  template:
    metadata:
      labels: {app: usher-demo-job}
    spec:
      restartPolicy: Never
      containers:
        - name: report
          image: busybox
          command: [sleep, "60"]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            runAsNonRoot: true
            runAsUser: 65532
            seccompProfile: {type: RuntimeDefault}
