# Overrides for this ConfigMap in cluster use1.
- op: replace
  path: /data/region
  value: use1
