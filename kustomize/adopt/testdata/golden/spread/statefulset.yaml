# With spec.spread, each overlay sets environment variables for the replica's cross-cluster DNS name and its join addresses.
# command, args: copied from the base, without the single-cluster host name and join flags. Edit the database's flags in this file.
# The env entries below tune the database for cross-region latency. Entries set to "" clear a variable inherited from a ConfigMap.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
spec:
  template:
    spec:
      containers:
        - command:
            - /bin/sh
            - -ec
            - |
              mkdir -p /var/run/etcd
              PEERS="etcd-0=http://etcd-0.peers:2380,etcd-1=http://etcd-1.peers:2380,etcd-2=http://etcd-2.peers:2380"
              exec etcd \
                --initial-cluster-token bank \
                --data-dir /var/run/etcd/data
          env:
            - name: ETCD_HEARTBEAT_INTERVAL
              value: "250"
            - name: ETCD_ELECTION_TIMEOUT
              value: "2500"
          name: etcd
