# Invalid on purpose: a pod may have at most ten responders.
apiVersion: v1
kind: Pod
metadata:
  name: db-2
  annotations:
    usher.dev/eviction-responders: |
      [
        {"name": "db.acme.io/step-1", "priority": 9900},
        {"name": "db.acme.io/step-2", "priority": 9800},
        {"name": "db.acme.io/step-3", "priority": 9700},
        {"name": "db.acme.io/step-4", "priority": 9600},
        {"name": "db.acme.io/step-5", "priority": 9500},
        {"name": "db.acme.io/step-6", "priority": 9400},
        {"name": "db.acme.io/step-7", "priority": 9300},
        {"name": "db.acme.io/step-8", "priority": 9200},
        {"name": "db.acme.io/step-9", "priority": 9100},
        {"name": "db.acme.io/step-10", "priority": 9000},
        {"name": "db.acme.io/step-11", "priority": 8900}
      ]
spec:
  containers:
    - name: db
      image: db:1
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: {drop: [ALL]}
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile: {type: RuntimeDefault}
