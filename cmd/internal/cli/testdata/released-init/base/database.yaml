# Placeholder manifests from `quorate init --example`. Replace the image, its flags, the ports and the probe with those of your database.
# quorate sets the namespace, the replica count and the QUORATE_* variables; see docs/guides/own-manifests.md.
apiVersion: v1
kind: Service
metadata: {name: "bank"}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: "bank"}
  ports: [{name: peer, port: 7000}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: "bank"}
spec:
  serviceName: "bank"
  podManagementPolicy: Parallel # no replica is ready until a quorum has started
  selector: {matchLabels: {app: "bank"}}
  template:
    metadata: {labels: {app: "bank"}}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, seccompProfile: {type: RuntimeDefault}}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: "bank"}}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector: {matchLabels: {app: "bank"}}
      containers:
        - name: "bank"
          image: registry.example.com/database:v1.0.0
          args:
            - --advertise=$(QUORATE_HOST):7000
            - --peers=$(QUORATE_PEERS)
            - --data-dir=/data
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          resources:
            requests: {cpu: "2", memory: 8Gi}
            limits: {cpu: "2", memory: 8Gi}
          readinessProbe: {httpGet: {path: /ready, port: 8080}}
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Gi}}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: "bank"}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: "bank"}}
