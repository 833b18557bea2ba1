# etcd as it is to be. Applying this restarts each replica once, and then adds the new ones; `quorate plan` shows how.
apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: etcd}
spec:
  profile: etcd
  base: ./base
  image: example.com/etcd:v3.6.16
  container: etcd # the container that runs this image
  # quorate gives the replicas their names in the zone, the seeds and their region, in variables.
  spread: enabled
  components: [./spread] # changes the database's command so that it uses them
  membership: dynamic # quorate adds and removes members, one at a time
  tls: {mode: disabled} # as it runs now
  locality: {zone: none} # the base says what the replicas know about zones
  # The strongest promise that the new layout keeps. quorate status says when the data is spread as it needs.
  survive: {failure: region, voters: 3}
  # The replicas know each other as <pod>.<cluster>.<zone>, so the DNS of every cluster must find this zone: quorate dns stub.
  dns:
    zone: bank.example.com
    # No name server answers for this zone yet. Outside of a sandbox quorate needs one before it can run a plan: run `quorate dns serve`
    # where the pods can reach it and list it here, such as authorities: ["10.0.0.53:53"], or see publish.serve.inCluster.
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
            # Replicas do not wait for one another to start. This cannot be changed later.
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
            # Replicas do not wait for one another to start. This cannot be changed later.
            - target: {kind: StatefulSet, name: etcd}
              patch: |
                - {op: add, path: /spec/podManagementPolicy, value: Parallel}
