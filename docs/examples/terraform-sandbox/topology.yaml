# Three CockroachDB replicas, one per region, in the sandbox that main.tf creates.
apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata:
  name: bank
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:v25.4.18
  storage: {size: 1Gi, className: standard}
  resources:
    requests: {cpu: 250m, memory: 512Mi}
    limits: {cpu: 250m, memory: 512Mi}
  locality: {zone: none}                # each region has one replica
  patches:
    - path: patch.yaml
  survive: {failure: region, voters: 3, whileUpdating: none}   # a restart leaves two of three voters, the minimum for quorum
  dns:
    zone: bank.db.example.com
    publish:
      - serve: {listen: "127.0.0.1:5300"}
  rollout:
    canary: {replicas: 1, soak: 2s}       # shortened for the sandbox; use minutes in production
    soak: 500ms
    gateInterval: 500ms
  regions:
    - {name: us-east1, clusters: [{name: use1, replicas: 1}]}
    - {name: us-west1, clusters: [{name: usw1, replicas: 1}]}
    - {name: europe-west1, clusters: [{name: euw1, replicas: 1}]}
