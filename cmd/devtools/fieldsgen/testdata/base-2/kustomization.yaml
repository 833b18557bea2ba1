resources: [../base]
patches:
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: bank}
      spec: {template: {spec: {priorityClassName: high}}}
