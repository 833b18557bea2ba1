# Overrides for this StatefulSet in cluster usw1.
- op: test
  path: /spec/template/spec/containers/0/name
  value: db
- op: replace
  path: /spec/template/spec/containers/0/args/0
  value: --region=usw1
