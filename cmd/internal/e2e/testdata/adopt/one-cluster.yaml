# Three nodes in one cluster, written after the form of cockroachdb/cockroach,
# cloud/kubernetes/bring-your-own-certs/cockroachdb-statefulset.yaml (commit 009fd297): its names, flags, ports and Secret, with less memory and
# disk. Secret cockroachdb.node is made by hand there, from a directory that has the certificate of root too.
apiVersion: v1
kind: ServiceAccount
metadata: {name: cockroachdb, labels: {app: cockroachdb}}
---
apiVersion: v1
kind: Service
metadata: {name: cockroachdb-public, labels: {app: cockroachdb}}
spec:
  selector: {app: cockroachdb}
  ports:
  - {name: grpc, port: 26257, targetPort: 26257}
  - {name: http, port: 8080, targetPort: 8080}
---
apiVersion: v1
kind: Service
metadata: {name: cockroachdb, labels: {app: cockroachdb}}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: cockroachdb}
  ports:
  - {name: grpc, port: 26257, targetPort: 26257}
  - {name: http, port: 8080, targetPort: 8080}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: cockroachdb-budget, labels: {app: cockroachdb}}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: cockroachdb}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: cockroachdb}
spec:
  serviceName: cockroachdb
  replicas: 3
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  selector: {matchLabels: {app: cockroachdb}}
  template:
    metadata: {labels: {app: cockroachdb}}
    spec:
      serviceAccountName: cockroachdb
      terminationGracePeriodSeconds: 60
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector: {matchExpressions: [{key: app, operator: In, values: [cockroachdb]}]}
      containers:
      - name: cockroachdb
        image: cockroachdb/cockroach:v25.4.0
        command:
        - /bin/bash
        - -ecx
        - exec /cockroach/cockroach start --logtostderr --certs-dir /cockroach/cockroach-certs
          --advertise-host $(hostname -f) --http-addr 0.0.0.0
          --join cockroachdb-0.cockroachdb,cockroachdb-1.cockroachdb,cockroachdb-2.cockroachdb
          --cache $(expr $MEMORY_LIMIT_MIB / 4)MiB --max-sql-memory $(expr $MEMORY_LIMIT_MIB / 4)MiB
        env:
        - name: MEMORY_LIMIT_MIB
          valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: 1Mi}}
        resources: {limits: {cpu: 100m, memory: 64Mi}}
        ports:
        - {name: grpc, containerPort: 26257}
        - {name: http, containerPort: 8080}
        readinessProbe:
          httpGet: {path: "/health?ready=1", port: http, scheme: HTTPS}
          initialDelaySeconds: 10
          periodSeconds: 5
          failureThreshold: 2
        volumeMounts:
        - {name: datadir, mountPath: /cockroach/cockroach-data}
        - {name: certs, mountPath: /cockroach/cockroach-certs}
      volumes:
      - {name: datadir, persistentVolumeClaim: {claimName: datadir}}
      - {name: certs, secret: {secretName: cockroachdb.node, defaultMode: 256}}
  volumeClaimTemplates:
  - metadata: {name: datadir}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 1Gi}}
