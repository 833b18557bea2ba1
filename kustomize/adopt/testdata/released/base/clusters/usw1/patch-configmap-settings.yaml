# How this ConfigMap differs in cluster usw1.
- op: replace
  path: /data/region
  value: usw1
