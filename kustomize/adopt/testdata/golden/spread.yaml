# Target multi-region topology of etcd. Applying it restarts each replica once, then adds the new replicas. Preview with `quorate plan`.
apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: etcd}
spec:
  profile: etcd
  base: ./base
  image: example.com/etcd:v3.6.16
  container: etcd # the container that runs this image
  # quorate passes each replica its cross-cluster DNS name, its join addresses and its region as environment variables.
  spread: enabled
  components: [./spread] # patches the database command to use those variables
  membership: dynamic # quorate adds and removes members, one at a time
  tls: {mode: disabled} # matches the running database
  locality: {zone: none} # availability zone awareness is configured in the base
  # The strongest survival goal that the new layout meets. quorate status reports when data placement satisfies it.
  survive: {failure: region, voters: 3}
  # Replicas address each other as <pod>.<cluster>.<zone>, so every cluster must resolve this DNS zone: see `quorate dns stub`.
  dns:
    zone: bank.example.com
    # No DNS server serves this zone yet, and `quorate apply` needs one (except in a sandbox). Run `quorate dns serve` where pods
    # can reach it and add its address here, for example authorities: ["10.0.0.53:53"]. Alternatively, set publish.serve.inCluster.
  regions:
    - name: us-west1
      clusters:
        - name: usw1
          context: usw1
          namespace: bank
          replicas: 1
    - name: us-east1
      clusters:
        - name: use1
          context: use1
          namespace: bank
          replicas: 1
          patches:
            # Start replicas in parallel. This field is immutable.
            - target: {kind: StatefulSet, name: etcd}
              patch: |
                - {op: add, path: /spec/podManagementPolicy, value: Parallel}
    - name: europe-west1
      clusters:
        - name: euw1
          context: euw1
          namespace: bank
          replicas: 1
          patches:
            # Start replicas in parallel. This field is immutable.
            - target: {kind: StatefulSet, name: etcd}
              patch: |
                - {op: add, path: /spec/podManagementPolicy, value: Parallel}
