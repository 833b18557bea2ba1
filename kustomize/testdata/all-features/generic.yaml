apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: full-generic}
spec:
  profile: generic
  base: ./base
  identity: enabled
  survive: {model: quorum-group}
  helperImage: example.com/quorate:v1.0.0
  evictionWebhook: {image: example.com/quorate:v1.0.0}
  scaleInProtection: enabled
  dns:
    zone: generic.db.example.com
    publish:
      - serve:
          inCluster: {image: example.com/quorate:v1.0.0, forwarder: example.com/coredns:v1.15.0, forwarderLimits: enabled}
  regions:
    - name: us-west
      clusters: [{name: usw1, replicas: 1, replicaIDBase: 10, dnsServers: [127.1.0.53], podCIDRs: [127.11.0.0/16]}]
    - name: us-east
      clusters: [{name: use1, replicas: 1, replicaIDBase: 20, dnsServers: [127.2.0.53], podCIDRs: [127.12.0.0/16]}]
    - name: eu-west
      clusters: [{name: euw1, replicas: 1, replicaIDBase: 30, dnsServers: [127.3.0.53], podCIDRs: [127.13.0.0/16]}]
