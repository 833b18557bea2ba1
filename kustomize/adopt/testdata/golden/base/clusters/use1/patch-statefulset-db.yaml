# Overrides for this StatefulSet in cluster use1.
- op: test
  path: /spec/template/spec/containers/0/name
  value: db
- op: replace
  path: /spec/template/spec/containers/0/args/0
  value: --region=use1
