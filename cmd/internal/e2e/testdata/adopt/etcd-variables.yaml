# Three members in one cluster, without certificates, different from etcd.yaml wherever they can be. Comments name the sources by number.
#   [1] gist.github.com/alaypatel07/92835ab398a342570a3940474590e825
#   [2] the help of etcd (server/etcdmain/help.go): each flag can be given as a variable ETCD_NAME_OF_THE_FLAG
#   [3] the defaults of the Kubernetes API
apiVersion: v1
kind: Service
metadata:
  name: store-peers
spec:
  # [3] Only members that are ready have a name. [1] asks for more, by an annotation that Kubernetes no longer reads.
  clusterIP: None
  selector: {component: store}
  ports:
  - {name: client, port: 2379}
  - {name: peer, port: 2380}
---
# [1] A second Service, with an address, for clients. Here it is the one that is named as the StatefulSet.
apiVersion: v1
kind: Service
metadata:
  name: store
spec:
  selector: {component: store}
  ports:
  - {name: client, port: 2379}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: store
spec:
  # [1] [3] No podManagementPolicy, so OrderedReady. That founds a database only because there are no probes: a member is ready as it starts.
  serviceName: store-peers
  replicas: 3
  # [1] The one label is not app.
  selector:
    matchLabels: {component: store}
  template:
    metadata:
      labels: {component: store}
    spec:
      containers:
      - name: server
        image: quorate.test/etcd:v3.6.16
        command: [/usr/local/bin/etcd]
        # [2] No flag at all. Names are written in full.
        env:
        - name: POD
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: SPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        - {name: DOMAIN, value: store-peers.$(SPACE).svc.cluster.local}
        - {name: ETCD_NAME, value: $(POD)}
        - {name: ETCD_DATA_DIR, value: /var/run/etcd/default.etcd}
        - {name: ETCD_LISTEN_PEER_URLS, value: "http://0.0.0.0:2380"}
        - {name: ETCD_LISTEN_CLIENT_URLS, value: "http://0.0.0.0:2379"}
        - {name: ETCD_ADVERTISE_CLIENT_URLS, value: "http://$(POD).$(DOMAIN):2379"}
        - {name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "http://$(POD).$(DOMAIN):2380"}
        - {name: ETCD_INITIAL_CLUSTER_STATE, value: new}
        - name: ETCD_INITIAL_CLUSTER
          value: store-0=http://store-0.$(DOMAIN):2380,store-1=http://store-1.$(DOMAIN):2380,store-2=http://store-2.$(DOMAIN):2380
        ports:
        - {name: client, containerPort: 2379}
        - {name: peer, containerPort: 2380}
        volumeMounts:
        - {name: data, mountPath: /var/run/etcd}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: 1Gi}
