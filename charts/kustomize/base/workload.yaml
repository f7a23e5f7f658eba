# Made from the chart by `make kustomize`; change the chart instead.
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: usher
  namespace: usher-system
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: usher
      app.kubernetes.io/instance: usher
---
apiVersion: v1
kind: Service
metadata:
  name: usher-metrics
  namespace: usher-system
  labels:
    app.kubernetes.io/component: metrics
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
spec:
  type: ClusterIP
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/instance: usher
  ports:
  - name: webhook-health
    port: 8080
    targetPort: 8080
    protocol: TCP
  - name: control-health
    port: 8081
    targetPort: 8081
    protocol: TCP
  - name: certs-health
    port: 8082
    targetPort: 8082
    protocol: TCP
---
apiVersion: v1
kind: Service
metadata:
  name: usher
  namespace: usher-system
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: usher
    app.kubernetes.io/instance: usher
  ports:
  - name: https
    port: 443
    targetPort: https
    protocol: TCP
    appProtocol: https
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: usher
  namespace: usher-system
  labels:
    app.kubernetes.io/instance: usher
    app.kubernetes.io/name: usher
    app.kubernetes.io/part-of: usher
    app.kubernetes.io/version: 0.17.0
spec:
  replicas: 3
  revisionHistoryLimit: 3
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: usher
      app.kubernetes.io/instance: usher
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: usher
        app.kubernetes.io/name: usher
        app.kubernetes.io/part-of: usher
        app.kubernetes.io/version: 0.17.0
      annotations:
        kubectl.kubernetes.io/default-container: webhook
    spec:
      serviceAccountName: usher
      automountServiceAccountToken: true
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      nodeSelector:
        kubernetes.io/os: linux
      terminationGracePeriodSeconds: 60
      initContainers:
      - restartPolicy: Always
        name: certs
        image: usher:0.17.0
        imagePullPolicy: IfNotPresent
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
            - NET_RAW
          readOnlyRootFilesystem: true
        args:
        - supervise
        - --health-port=8082
        - --log-format=json
        - --log-level=info
        - certs
        - agent
        - --ca-life=365d
        - --cluster-domain=cluster.local
        - --dir=/certs
        - --health-port=8082
        - --leaf-life=90d
        - --secret=usher-system/usher-tls
        - --served=localhost:9443
        - --service=usher-system/usher
        - --wait=2m
        - --mutating=usher
        - --mutating=usher-pod-updates
        - --mutating=usher-gate
        - --mutating=usher-gate-retry
        - --validating=usher
        - --validating=usher-withdrawals
        - --validating=usher-policies
        - --validating=usher-pods
        - --validating=usher-gate
        - --log-format=json
        - --log-level=info
        ports:
        - name: certs-health
          containerPort: 8082
          protocol: TCP
        startupProbe:
          failureThreshold: 50
          httpGet:
            path: /readyz
            port: certs-health
          periodSeconds: 6
          timeoutSeconds: 5
        resources:
          limits:
            memory: 256Mi
          requests:
            cpu: 20m
            memory: 48Mi
        volumeMounts:
        - mountPath: /certs
          name: certs
      containers:
      - name: webhook
        image: usher:0.17.0
        imagePullPolicy: IfNotPresent
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
            - NET_RAW
          readOnlyRootFilesystem: true
        env:
        - name: USHER_GATE_SECRET
          valueFrom:
            secretKeyRef:
              key: unset
              name: usher-gate
              optional: true
        args:
        - serve
        - --concurrency=512
        - --drain-seconds=10
        - --gate-mutating
        - --gate-secret-file=/certs/gate-secret
        - --gate-slots
        - --health-port=8080
        - --lease=usher-system/usher-controller
        - --port=9443
        - --reclaim-taint=aws-node-termination-handler/spot-itn
        - --reclaim-taint=cloud.google.com/impending-node-termination
        - --reclaim-taint=node.kubernetes.io/out-of-service
        - --tls-cert=/certs/tls.crt
        - --tls-key=/certs/tls.key
        - --tls-min-version=1.2
        - --controllers=system:serviceaccount:usher-system:usher
        - --enforce=allowed-responders=warn
        - --enforce=condition-finality=deny
        - --enforce=controller-fields=deny
        - --enforce=controller-objects=deny
        - --enforce=eviction-right=deny
        - --enforce=first-sync=deny
        - --enforce=heartbeat-spacing=warn
        - --enforce=managing-priority=warn
        - --enforce=requester-identity=deny
        - --enforce=requesters-preserved=warn
        - --enforce=responder-identity=deny
        - --enforce=response-budget=warn
        - --enforce=target-exists=warn
        - --enforce=target-pair=deny
        - --enforce=target-truth=deny
        - --gate=hold
        - --gate-exclude-namespace=kube-system
        - --gate-exclude-namespace=kube-node-lease
        - --gate-exclude-namespace=usher-system
        - --mode=auto
        - --mutations=fill-target-uid
        - --mutations=trim-requesters
        - --mutations=register-responders
        - --no-pod-policies
        - --response-budget=5
        - --no-surge
        - --wait-limit=86400
        - --no-wait-probes
        - --log-format=json
        - --log-level=info
        ports:
        - name: https
          containerPort: 9443
          protocol: TCP
        - name: webhook-health
          containerPort: 8080
          protocol: TCP
        livenessProbe:
          failureThreshold: 3
          httpGet:
            path: /livez
            port: webhook-health
          periodSeconds: 10
          timeoutSeconds: 5
        readinessProbe:
          failureThreshold: 2
          httpGet:
            path: /readyz
            port: webhook-health
          periodSeconds: 5
          timeoutSeconds: 5
        startupProbe:
          failureThreshold: 20
          httpGet:
            path: /livez
            port: webhook-health
          periodSeconds: 6
          timeoutSeconds: 5
        resources:
          limits:
            memory: 256Mi
          requests:
            cpu: 50m
            memory: 64Mi
        volumeMounts:
        - mountPath: /certs
          name: certs
          readOnly: true
      - name: controller
        image: usher:0.17.0
        imagePullPolicy: IfNotPresent
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
            - NET_RAW
          readOnlyRootFilesystem: true
        args:
        - supervise
        - --health-port=8081
        - --log-format=json
        - --log-level=info
        - controller
        - --chart-fullname=usher
        - --concurrency=10
        - --cover-namespaces
        - --damping=0
        - --events=notable
        - --eviction-deadline=0
        - --evictor
        - --gate=hold
        - --gate-exclude-namespace=kube-system
        - --gate-exclude-namespace=kube-node-lease
        - --gate-exclude-namespace=usher-system
        - --gate-patience=1200
        - --health-port=8081
        - --lease-name=usher-controller
        - --lease-namespace=usher-system
        - --mode=auto
        - --orphan-ttl=3600
        - --no-pod-policies
        - --reclaim-taint=aws-node-termination-handler/spot-itn
        - --reclaim-taint=cloud.google.com/impending-node-termination
        - --reclaim-taint=node.kubernetes.io/out-of-service
        - --request-ttl=86400
        - --stand-down
        - --wait-limit=86400
        - --no-wait-probes
        - --log-format=json
        - --log-level=info
        ports:
        - name: control-health
          containerPort: 8081
          protocol: TCP
        livenessProbe:
          failureThreshold: 2147483647
          httpGet:
            path: /livez
            port: control-health
          periodSeconds: 10
          timeoutSeconds: 5
        readinessProbe:
          failureThreshold: 2147483647
          httpGet:
            path: /livez
            port: 8080
          periodSeconds: 5
          timeoutSeconds: 5
        resources:
          limits:
            memory: 256Mi
          requests:
            cpu: 30m
            memory: 80Mi
      volumes:
      - emptyDir:
          medium: Memory
          sizeLimit: 1Mi
        name: certs
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/instance: usher
            app.kubernetes.io/name: usher
        matchLabelKeys:
        - pod-template-hash
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      - labelSelector:
          matchLabels:
            app.kubernetes.io/instance: usher
            app.kubernetes.io/name: usher
        matchLabelKeys:
        - pod-template-hash
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/instance: usher
                  app.kubernetes.io/name: usher
              topologyKey: kubernetes.io/hostname
            weight: 100
