apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata:
  name: kv
spec:
  profile: etcd
  membership: static
  image: example.com/etcd:v3.6.16
  storage: {size: 10Gi, className: fast-ssd}
  resources: {limits: {cpu: "1", memory: 2Gi}}
  survive: {failure: region}
  tls: {mode: disabled}
  dns:
    zone: kv.db.example.com
    publish:
      - serve: {listen: "0.0.0.0:53"}
  regions:
    - name: north
      clusters:
        - {name: no1, replicas: 2, zones: [north-a, north-b]}
    - name: east
      clusters:
        - {name: ea1, replicas: 2, zones: [east-a, east-b], dnsServers: [10.96.0.53]}
    - name: west
      clusters:
        - {name: we1, replicas: 1, zones: [west-a], namespace: kv-west}
