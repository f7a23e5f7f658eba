# A Deployment with one pod, for docs/quick-start.md.
apiVersion: apps/v1
kind: Deployment
metadata: {name: usher-demo-web}
spec:
  replicas: 1
  selector: {matchLabels: {app: usher-demo-web}}
  template:
    metadata:
      labels: {app: usher-demo-web}
    spec:
      containers:
        - name: web
          image: registry.k8s.io/pause:3.10
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            runAsNonRoot: true
            runAsUser: 65532
            seccompProfile: {type: RuntimeDefault}
