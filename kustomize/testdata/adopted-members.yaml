apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: etcd
  base: ./adopted-members
  advertised: "{pod}.peers.{namespace}.svc.{domain}"
  image: quay.io/coreos/etcd:v3.6.16
  tls: {mode: disabled}
  locality: {zone: none}
  survive: {failure: node}
  dns: {zone: db.example.com, authorities: ["10.0.0.53:53"]}
  regions:
    - {name: us-west1, clusters: [{name: usw1, replicas: 3}]}
