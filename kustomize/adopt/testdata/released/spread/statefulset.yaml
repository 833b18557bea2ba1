# With spread, the overlay of each cluster sets variables with a replica's name in the zone, and with where it finds the others.
# command, args: as in the base, without the flags that said this for one cluster. From now on, change flags here.
# Variables with a value: settings that suit the round trips between regions; an empty one hides that of a ConfigMap.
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
