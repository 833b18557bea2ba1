# Overrides for this ConfigMap in cluster usw1.
- op: replace
  path: /data/region
  value: usw1
