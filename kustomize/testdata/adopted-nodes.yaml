apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: cockroachdb
  base: ./adopted-nodes
  advertised: "{pod}.peers.{namespace}.svc.{domain}"
  image: cockroachdb/cockroach:v25.4.1
  tls: {mode: disabled}
  locality: {zone: none}
  survive: {failure: node, voters: 3}
  dns: {zone: db.example.com, authorities: ["10.0.0.53:53"]}
  regions:
    - {name: us-west1, clusters: [{name: usw1, replicas: 5}]}
