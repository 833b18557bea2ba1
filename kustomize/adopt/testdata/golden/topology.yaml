# Current topology of db. Applying it does not restart any pod. Preview with `quorate plan`.
apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: generic
  base: ./base
  image: example.com/db:1.0
  container: db # the container that runs this image
  locality: {zone: none} # availability zone awareness is configured in the base
  # The strongest survival goal that this layout meets in steady state. It is not read from the database: check that
  # the database's replication settings (such as zone configurations) also meet it.
  survive: {model: quorum-group, failure: node, voters: 4}
  # Replicas keep their current host names. Each also gets the name <pod>.<cluster>.<zone> in this DNS zone, which clients can use.
  # After restarting a replica, quorate checks that this name resolves before it restarts the next replica.
  dns:
    zone: db.example.com
    authorities: ["10.0.0.53:53"]
  regions:
    - name: region-use1
      clusters:
        - name: use1
          context: admin@use1
          namespace: bank
          replicas: 2
    - name: region-usw1
      clusters:
        - name: usw1
          context: admin@usw1
          namespace: bank
          replicas: 2
