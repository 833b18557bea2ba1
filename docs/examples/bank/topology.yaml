# Nine CockroachDB replicas across three regions, for the sample output in
# docs/terminal. Its DNS settings work only in the sandbox.
apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata:
  name: bank
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:v25.4.0
  storage: {size: 10Gi, className: fast-ssd}
  resources:
    requests: {cpu: 250m, memory: 512Mi}
    limits: {cpu: 250m, memory: 512Mi}
  survive: {failure: region, voters: 5}   # tolerates the loss of one region in steady state
  dns:
    zone: bank.db.example.com
    ttl: 10s
    publish:
      - serve: {listen: "127.0.0.1:5300"}
  rollout:
    order: [us-west1, us-east1, europe-west1]
    maxUnavailable: 1                     # across all clusters
    canary: {replicas: 1, soak: 3s}       # shortened for the demo; use minutes in production
    soak: 1s
    gateInterval: 1s                      # health check interval; the profile's default is 22s
    timeout: 2m
  regions:
    - name: us-east1
      clusters:
        - name: use1
          replicas: 3
          zones: [us-east1-b, us-east1-c, us-east1-d]
    - name: us-west1
      clusters:
        - name: usw1
          replicas: 3
          zones: [us-west1-a, us-west1-b, us-west1-c]
    - name: europe-west1
      clusters:
        - name: euw1
          replicas: 3
          zones: [europe-west1-b, europe-west1-c, europe-west1-d]
