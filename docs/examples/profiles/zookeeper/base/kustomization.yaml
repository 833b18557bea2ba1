apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - poddisruptionbudget.yaml
  - services.yaml
  - statefulset.yaml
# The generated name contains a hash, so editing one of these files causes a rolling update.
configMapGenerator:
  - name: zk-config
    files: [admin.sh, client-logback.xml, start.sh, zoo.cfg]
