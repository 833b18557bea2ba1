# An etcd that a shell starts, with values after their flags, short names, and a Service that has no names for members that are not ready.
apiVersion: v1
kind: Service
metadata: {name: peers}
spec:
  clusterIP: None
  selector: {app: etcd}
  ports: [{name: client, port: 2379}, {name: peer, port: 2380}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: etcd}
spec:
  serviceName: peers
  replicas: 3
  selector:
    matchLabels: {app: etcd}
  template:
    metadata:
      labels: {app: etcd}
    spec:
      containers:
      - name: etcd
        image: example.com/etcd:v3.6.16
        ports: [{name: client, containerPort: 2379}, {name: peer, containerPort: 2380}]
        env: [{name: SERVICE, value: peers}]
        command:
        - /bin/sh
        - -ec
        - |
          mkdir -p /var/run/etcd
          PEERS="etcd-0=http://etcd-0.peers:2380,etcd-1=http://etcd-1.peers:2380,etcd-2=http://etcd-2.peers:2380"
          exec etcd --name ${HOSTNAME} \
            --listen-peer-urls http://0.0.0.0:2380 \
            --listen-client-urls http://0.0.0.0:2379 \
            --advertise-client-urls http://${HOSTNAME}.${SERVICE}:2379 \
            --initial-advertise-peer-urls http://${HOSTNAME}.${SERVICE}:2380 \
            --initial-cluster-token bank \
            --initial-cluster ${PEERS} \
            --data-dir /var/run/etcd/data
        volumeMounts: [{name: data, mountPath: /var/run/etcd}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 1Gi}}
