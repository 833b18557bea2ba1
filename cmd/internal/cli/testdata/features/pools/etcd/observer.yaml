apiVersion: apps/v1
kind: StatefulSet
metadata: {name: observer, labels: {own: etcd}}
spec:
  serviceName: db
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: db, pool: observer}}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}}]
  template:
    metadata: {labels: {app: db, pool: observer}}
    spec:
      containers:
        - name: db
          image: example.com/db:v1.0.0
          command: [/usr/local/bin/etcd, --data-dir=/data]
          volumeMounts: [{name: data, mountPath: /data}]
