# How this StatefulSet differs in cluster usw1.
- op: replace
  path: /spec/template/spec/containers/0/args/0
  value: --region=usw1
