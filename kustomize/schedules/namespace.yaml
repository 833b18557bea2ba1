{{.Header}}
#
# Sets the namespace of the database's objects, before the next component adds those of the schedules.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
namespace: {{json .Database}}
