# Placeholder manifests from `quorate init --example`. Replace the image, its flags, the ports and the probe with those of your database.
# quorate sets the namespace, the replica count and the QUORATE_* variables; see docs/guides/own-manifests.md.
apiVersion: v1
kind: Service
metadata: {name: DEPLOYMENT}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: DEPLOYMENT}
  ports: [{name: peer, port: 7000}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: DEPLOYMENT}
spec:
  serviceName: DEPLOYMENT
  podManagementPolicy: Parallel # no replica is ready until a quorum has started
  selector: {matchLabels: {app: DEPLOYMENT}}
  template:
    metadata: {labels: {app: DEPLOYMENT}}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, seccompProfile: {type: RuntimeDefault}}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: DEPLOYMENT}}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector: {matchLabels: {app: DEPLOYMENT}}
      containers:
        - name: DEPLOYMENT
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
metadata: {name: DEPLOYMENT}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: DEPLOYMENT}}
