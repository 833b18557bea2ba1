# Three members in one cluster, without certificates, installed by `kubectl apply -n`. Written after these; comments name them by number.
#   [1] etcd.io/docs/v3.5/op-guide/kubernetes, "Run etcd clusters as a Kubernetes StatefulSet"
#   [2] github.com/eiffel-community/etos, pull request 205, manifests/etcd/service.yaml
# Only the image differs from [1], which has quay.io/coreos/etcd: this one is the sandbox's, with the same paths.
apiVersion: v1
kind: Service
metadata:
  name: etcd
spec:
  # [1] No address of its own, and names for members that are not ready: none gets ready before it has found the others.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: etcd}
  ports:
  - {name: etcd-client, port: 2379}
  - {name: etcd-server, port: 2380}
  - {name: etcd-metrics, port: 8080}
---
# [2] One address for clients, which leads to members that are ready. [1] has none.
apiVersion: v1
kind: Service
metadata:
  name: etcd-client
spec:
  selector: {app: etcd}
  ports:
  - {name: etcd-client, port: 2379, targetPort: 2379}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
spec:
  # [1] All start at once, Kubernetes updates them, and one label is all that they have.
  serviceName: etcd
  replicas: 3
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  selector:
    matchLabels: {app: etcd}
  template:
    metadata:
      labels: {app: etcd}
      # [1] The command line has the Service's name from here.
      annotations: {serviceName: etcd}
    spec:
      # [1] A node for each member.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector:
              matchExpressions:
              - {key: app, operator: In, values: [etcd]}
      containers:
      - name: etcd
        image: quorate.test/etcd:v3.6.16
        imagePullPolicy: IfNotPresent
        # [1] The program by its path, and everything by flags, in which Kubernetes fills in the variables. Members are named as their
        # pods, and known by short names that only the search list of this namespace completes.
        command: [/usr/local/bin/etcd]
        args:
        - --name=$(HOSTNAME)
        - --data-dir=/data
        - --wal-dir=/data/wal
        - --listen-peer-urls=$(URI_SCHEME)://0.0.0.0:2380
        - --listen-client-urls=$(URI_SCHEME)://0.0.0.0:2379
        - --listen-metrics-urls=http://0.0.0.0:8080
        - --advertise-client-urls=$(URI_SCHEME)://$(HOSTNAME).$(SERVICE_NAME):2379
        - --initial-advertise-peer-urls=$(URI_SCHEME)://$(HOSTNAME).$(SERVICE_NAME):2380
        - --initial-cluster-state=new
        - --initial-cluster-token=etcd-$(K8S_NAMESPACE)
        - --initial-cluster=etcd-0=$(URI_SCHEME)://etcd-0.$(SERVICE_NAME):2380,etcd-1=$(URI_SCHEME)://etcd-1.$(SERVICE_NAME):2380,etcd-2=$(URI_SCHEME)://etcd-2.$(SERVICE_NAME):2380
        env:
        - name: K8S_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        - name: HOSTNAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: SERVICE_NAME
          valueFrom: {fieldRef: {fieldPath: "metadata.annotations['serviceName']"}}
        # [1] For people who run etcdctl in the pod. etcdctl exits if it is given --endpoints as well.
        - name: ETCDCTL_ENDPOINTS
          value: $(HOSTNAME).$(SERVICE_NAME):2379
        - name: URI_SCHEME
          value: http
        # [1] Metrics and probes are at 8080, where etcd's own habit is 2381.
        ports:
        - {name: etcd-client, containerPort: 2379}
        - {name: etcd-server, containerPort: 2380}
        - {name: etcd-metrics, containerPort: 8080}
        # [1] With all checks of /readyz, so a member is ready only while it has a quorum.
        readinessProbe:
          httpGet: {path: /readyz, port: 8080}
          initialDelaySeconds: 10
          periodSeconds: 5
          timeoutSeconds: 5
          failureThreshold: 30
        livenessProbe:
          httpGet: {path: /livez, port: 8080}
          initialDelaySeconds: 15
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 3
        volumeMounts:
        - {name: etcd-data, mountPath: /data}
  # [1] Of the default class.
  volumeClaimTemplates:
  - metadata: {name: etcd-data}
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: 1Gi}
