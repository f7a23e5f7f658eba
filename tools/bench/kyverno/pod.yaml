# A pod as a chart would render it. The benchmark names it, and adds responders and containers.
apiVersion: v1
kind: Pod
metadata:
  name: db
  namespace: shop
  labels:
    app.kubernetes.io/name: db
    app.kubernetes.io/instance: shop-db
    app.kubernetes.io/component: database
    app.kubernetes.io/part-of: shop
    app.kubernetes.io/version: "17.2"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: db-4.1.0
  annotations:
    prometheus.io/scrape: "true"
    prometheus.io/port: "9187"
spec:
  serviceAccountName: db
  priorityClassName: databases
  terminationGracePeriodSeconds: 120
  securityContext:
    runAsNonRoot: true
    runAsUser: 1001
    fsGroup: 1001
    seccompProfile: {type: RuntimeDefault}
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: {app.kubernetes.io/instance: shop-db}
  tolerations:
    - {key: dedicated, operator: Equal, value: databases, effect: NoSchedule}
  containers:
    - name: db
      image: example.com/db:17.2
      args: [--config, /etc/db/db.conf]
      ports:
        - {name: sql, containerPort: 5432, protocol: TCP}
      env:
        - {name: DB_NAME, value: shop}
        - {name: DB_USER, value: shop}
        - {name: DB_DATA, value: /var/lib/db/data}
        - {name: DB_MAX_CONNECTIONS, value: "200"}
        - name: DB_PASSWORD
          valueFrom:
            secretKeyRef: {name: db, key: password}
        - name: POD_NAME
          valueFrom:
            fieldRef: {fieldPath: metadata.name}
      resources:
        requests: {cpu: 500m, memory: 1Gi}
        limits: {memory: 2Gi}
      readinessProbe:
        exec:
          command: [db-ready, --quiet]
        periodSeconds: 10
        timeoutSeconds: 5
      livenessProbe:
        tcpSocket: {port: sql}
        initialDelaySeconds: 30
        failureThreshold: 6
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
      volumeMounts:
        - {name: data, mountPath: /var/lib/db}
        - {name: config, mountPath: /etc/db, readOnly: true}
        - {name: tmp, mountPath: /tmp}
    - name: metrics
      image: example.com/db-exporter:0.16
      ports:
        - {name: metrics, containerPort: 9187, protocol: TCP}
      env:
        - {name: DB_ADDRESS, value: "localhost:5432"}
        - name: DB_PASSWORD
          valueFrom:
            secretKeyRef: {name: db, key: password}
      resources:
        requests: {cpu: 20m, memory: 32Mi}
        limits: {memory: 64Mi}
      readinessProbe:
        httpGet: {path: /, port: metrics}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
  volumes:
    - name: data
      persistentVolumeClaim: {claimName: db}
    - name: config
      configMap: {name: db}
    - name: tmp
      emptyDir: {}
