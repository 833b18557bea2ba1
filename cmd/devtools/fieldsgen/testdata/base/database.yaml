apiVersion: v1
kind: Service
metadata: {name: bank}
spec: {clusterIP: None, selector: {app: bank}, ports: [{name: db, port: 7000}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: bank}
spec:
  serviceName: bank
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: bank}}
  template:
    metadata: {labels: {app: bank}}
    spec:
      containers:
        - name: db
          image: registry.example.com/db:v1.0.0
          ports: [{name: db, containerPort: 7000}]
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], storageClassName: fast-ssd, resources: {requests: {storage: 10Gi}}}
