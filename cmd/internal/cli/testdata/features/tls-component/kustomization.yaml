apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: StatefulSet, labelSelector: own=etcd}
    patch: "- {op: add, path: /spec/template/spec/containers/0/command/-, value: '--listen-peer-urls=https://0.0.0.0:2380'}"
