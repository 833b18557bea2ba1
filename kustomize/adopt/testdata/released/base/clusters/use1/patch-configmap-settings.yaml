# How this ConfigMap differs in cluster use1.
- op: replace
  path: /data/region
  value: use1
