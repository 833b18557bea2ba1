# mode read-only
kind: ClusterRole
rules:
  - {apiGroups: [''], resources: [configmaps], verbs: [list]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-sandbox], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}
  - {apiGroups: [''], resources: [nodes], verbs: [list]}
  - {apiGroups: [''], resources: [persistentvolumes], verbs: [get]}
  - {apiGroups: [admissionregistration.k8s.io], resources: [validatingwebhookconfigurations], resourceNames: [quorate-drain-db.db], verbs: [get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [clusterrolebindings], resourceNames: [quorate-drain-db.db], verbs: [get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [clusterroles], resourceNames: [quorate-drain-db.db], verbs: [get]}
---
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [configmaps], resourceNames: [db-proxy, db-scripts], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-certificates], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-members], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db-credentials], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-drain-db-status], verbs: [get]}
  - {apiGroups: [''], resources: [events], verbs: [list]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [db], verbs: [get]}
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [list]}
  - {apiGroups: [''], resources: [pods], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [db], verbs: [get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db-pod], verbs: [get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db.euw1, quorate-drain-db.usw1], verbs: [get]}
  - {apiGroups: [''], resources: [services], resourceNames: [db, db-public, db-read, quorate-dns-db, quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [db-proxy], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list]}
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [db, db-read], verbs: [get]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [quorate-db], verbs: [get]}
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies], resourceNames: [quorate-dns-db, quorate-drain-db], verbs: [get]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], resourceNames: [db, db-proxy, db-read, quorate-dns-db, quorate-drain-db], verbs: [get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-dns-db, quorate-dns-db-pod, quorate-drain-db, quorate-drain-db-pod, quorate-drain-db.euw1, quorate-drain-db.usw1], verbs: [get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-dns-db, quorate-dns-db-pod, quorate-drain-db, quorate-drain-db-pod, quorate-drain-db.euw1, quorate-drain-db.usw1], verbs: [get]}
# mode plan
kind: ClusterRole
rules:
  - {apiGroups: [''], resources: [configmaps], verbs: [list]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-sandbox], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}
  - {apiGroups: [''], resources: [nodes], verbs: [list]}
  - {apiGroups: [''], resources: [persistentvolumes], verbs: [get]}
  - {apiGroups: [admissionregistration.k8s.io], resources: [validatingwebhookconfigurations], resourceNames: [quorate-drain-db.db], verbs: [get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [clusterrolebindings], resourceNames: [quorate-drain-db.db], verbs: [get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [clusterroles], resourceNames: [quorate-drain-db.db], verbs: [get]}
---
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [configmaps], resourceNames: [db-proxy, db-scripts], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db], verbs: [get, list, watch]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-certificates], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-members], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db-credentials], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-drain-db-status], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [events], verbs: [list]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [db], verbs: [get, patch]}
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [list]}
  - {apiGroups: [''], resources: [pods], verbs: [create, list]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-db-certificates], verbs: [get]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-db-generated], verbs: [get]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-dns-db-credentials], verbs: [get]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-drain-db-credentials], verbs: [get]}
  - {apiGroups: [''], resources: [serviceaccounts], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [db], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db-pod], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db.euw1, quorate-drain-db.usw1], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [services], resourceNames: [db, db-public, db-read, quorate-dns-db, quorate-drain-db], verbs: [create, get, patch]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [db-proxy], verbs: [create, get, patch]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-dns-db], verbs: [create, get, patch]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-drain-db], verbs: [create, get, patch]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list]}
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [db, db-read], verbs: [create, get, patch]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [quorate-db], verbs: [get]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch]}
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies], resourceNames: [quorate-dns-db, quorate-drain-db], verbs: [create, get, patch]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], resourceNames: [db, db-proxy, db-read, quorate-dns-db, quorate-drain-db], verbs: [create, get, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-dns-db, quorate-dns-db-pod, quorate-drain-db, quorate-drain-db-pod, quorate-drain-db.euw1, quorate-drain-db.usw1], verbs: [create, get, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-dns-db, quorate-dns-db-pod, quorate-drain-db, quorate-drain-db-pod, quorate-drain-db.euw1, quorate-drain-db.usw1], verbs: [create, get, patch]}
# mode apply
kind: ClusterRole
rules:
  - {apiGroups: [''], resources: [configmaps], verbs: [list]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-sandbox], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [db], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [quorate-db-ca], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [nodes], verbs: [list]}
  - {apiGroups: [''], resources: [persistentvolumes], verbs: [get]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-db-ca], verbs: [create, get, patch]}
  - {apiGroups: [admissionregistration.k8s.io], resources: [validatingwebhookconfigurations], resourceNames: [quorate-drain-db.db], verbs: [create, delete, get, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [clusterrolebindings], resourceNames: [quorate-drain-db.db], verbs: [create, delete, get, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [clusterroles], resourceNames: [quorate-drain-db.db], verbs: [create, delete, get, patch]}
---
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [configmaps], verbs: [create, get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [db-proxy, db-scripts], verbs: [create, delete, get, patch]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db], verbs: [get, list, update, watch]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-certificates], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-members], verbs: [get, update]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db-credentials], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-drain-db-status], verbs: [create, delete, get, patch]}
  - {apiGroups: [''], resources: [events], verbs: [list]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [db], verbs: [get, patch]}
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [list, watch]}
  - {apiGroups: [''], resources: [pods], verbs: [create, delete, get, list, watch]}
  - {apiGroups: [''], resources: [pods/eviction], resourceNames: [quorate-drain-db-probe], verbs: [create]}
  - {apiGroups: [''], resources: [pods/exec], verbs: [create, get]}
  - {apiGroups: [''], resources: [pods/exec], resourceNames: [db-0], verbs: [create, get]}
  - {apiGroups: [''], resources: [pods/portforward], verbs: [create, get]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [db-import], verbs: [get]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-db-certificates], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-db-generated], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-dns-db-credentials], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-drain-db-credentials], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [serviceaccounts], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [db], verbs: [create, delete, get, patch]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db-pod], verbs: [create, delete, get, patch]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db.euw1, quorate-dns-db.usw1], verbs: [create, delete, get, patch]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db.euw1, quorate-drain-db.usw1], verbs: [create, delete, get, patch]}
  - {apiGroups: [''], resources: [serviceaccounts/token], resourceNames: [quorate-dns-db], verbs: [create]}
  - {apiGroups: [''], resources: [serviceaccounts/token], resourceNames: [quorate-dns-db.euw1, quorate-dns-db.usw1], verbs: [create]}
  - {apiGroups: [''], resources: [serviceaccounts/token], resourceNames: [quorate-drain-db.euw1], verbs: [create]}
  - {apiGroups: [''], resources: [serviceaccounts/token], resourceNames: [quorate-drain-db.usw1], verbs: [create]}
  - {apiGroups: [''], resources: [services], resourceNames: [db, db-public, db-read, quorate-dns-db, quorate-drain-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list, watch]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [db-proxy], verbs: [create, delete, get, patch]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-dns-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-drain-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list, watch]}
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [db], verbs: [create, get, patch]}
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [db-read], verbs: [create, delete, get, patch]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [quorate-db], verbs: [get, update]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch]}
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies], resourceNames: [quorate-dns-db, quorate-drain-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], resourceNames: [db, db-proxy, db-read, quorate-dns-db, quorate-drain-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets/status], verbs: [update]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-dns-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-dns-db-credentials], verbs: [create, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-dns-db-pod], verbs: [create, delete, get, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-dns-db.euw1, quorate-dns-db.usw1], verbs: [create, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-drain-db, quorate-drain-db-pod, quorate-drain-db.euw1, quorate-drain-db.usw1], verbs: [create, delete, get, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-dns-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-dns-db-credentials], verbs: [create, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-dns-db-pod], verbs: [create, delete, get, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-dns-db.euw1, quorate-dns-db.usw1], verbs: [create, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-drain-db, quorate-drain-db-pod, quorate-drain-db.euw1, quorate-drain-db.usw1], verbs: [create, delete, get, patch]}
# mode drill
kind: ClusterRole
rules:
  - {apiGroups: [''], resources: [configmaps], verbs: [list]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-sandbox], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}
  - {apiGroups: [''], resources: [nodes], verbs: [list]}
  - {apiGroups: [''], resources: [persistentvolumes], verbs: [get]}
---
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [configmaps], resourceNames: [db-proxy, db-scripts], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db], verbs: [get, update]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-certificates], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-members], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db-credentials], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-drain-db-status], verbs: [get]}
  - {apiGroups: [''], resources: [events], verbs: [list]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [db], verbs: [get]}
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [list, watch]}
  - {apiGroups: [''], resources: [pods], verbs: [create, delete, get, list, watch]}
  - {apiGroups: [''], resources: [pods/exec], verbs: [create, get]}
  - {apiGroups: [''], resources: [pods/portforward], verbs: [create, get]}
  - {apiGroups: [''], resources: [resourcequotas], verbs: [create]}
  - {apiGroups: [''], resources: [resourcequotas], resourceNames: [quorate-drill-db], verbs: [delete]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-db-certificates], verbs: [get]}
  - {apiGroups: [''], resources: [serviceaccounts], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list, watch]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [db-proxy], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get, list, patch, watch]}
  - {apiGroups: [batch], resources: [jobs], verbs: [create]}
  - {apiGroups: [batch], resources: [jobs], resourceNames: [quorate-drill-db], verbs: [delete, get, patch]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [quorate-db], verbs: [get, update]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [create, list]}
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies], resourceNames: [quorate-drill-db], verbs: [delete]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets/status], verbs: [update]}
---
kind: Role
metadata: {namespace: default}
rules:
  - {apiGroups: [''], resources: [services], resourceNames: [kubernetes], verbs: [get]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], resourceNames: [kubernetes], verbs: [get]}
# mode destroy
kind: ClusterRole
rules:
  - {apiGroups: [''], resources: [configmaps], verbs: [list]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-sandbox], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}
  - {apiGroups: [''], resources: [nodes], verbs: [list]}
  - {apiGroups: [''], resources: [persistentvolumes], verbs: [get]}
  - {apiGroups: [admissionregistration.k8s.io], resources: [validatingwebhookconfigurations], resourceNames: [quorate-drain-db.db], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [clusterrolebindings], resourceNames: [quorate-drain-db.db], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [clusterroles], resourceNames: [quorate-drain-db.db], verbs: [delete, get]}
---
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [configmaps], resourceNames: [db-proxy, db-scripts], verbs: [delete, get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db], verbs: [get, update]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-certificates], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-members], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db], verbs: [delete, get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db-credentials], verbs: [delete, get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-drain-db-status], verbs: [delete, get]}
  - {apiGroups: [''], resources: [events], verbs: [list]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [db], verbs: [get]}
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [list, watch]}
  - {apiGroups: [''], resources: [pods], verbs: [list, watch]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-dns-db-credentials], verbs: [delete, get]}
  - {apiGroups: [''], resources: [serviceaccounts], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [db], verbs: [delete, get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db], verbs: [delete, get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db-pod], verbs: [delete, get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db.euw1, quorate-dns-db.usw1], verbs: [delete, get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db], verbs: [delete, get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db.euw1, quorate-drain-db.usw1], verbs: [delete, get]}
  - {apiGroups: [''], resources: [services], resourceNames: [db, db-public, db-read, quorate-dns-db, quorate-drain-db], verbs: [delete, get]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list, watch]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [db-proxy], verbs: [delete, get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-dns-db], verbs: [delete, get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-drain-db], verbs: [delete, get]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [delete, get, list, patch, watch]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [quorate-db], verbs: [get, update]}
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies], resourceNames: [quorate-dns-db, quorate-drain-db], verbs: [delete, get]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], resourceNames: [db, db-proxy, db-read, quorate-dns-db, quorate-drain-db], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-dns-db], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-dns-db-credentials], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-dns-db-pod], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-dns-db.euw1, quorate-dns-db.usw1], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-drain-db, quorate-drain-db-pod, quorate-drain-db.euw1, quorate-drain-db.usw1], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-dns-db], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-dns-db-credentials], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-dns-db-pod], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-dns-db.euw1, quorate-dns-db.usw1], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-drain-db, quorate-drain-db-pod, quorate-drain-db.euw1, quorate-drain-db.usw1], verbs: [delete, get]}
# mode destroy-data
kind: ClusterRole
rules:
  - {apiGroups: [''], resources: [configmaps], verbs: [list]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-sandbox], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}
  - {apiGroups: [''], resources: [nodes], verbs: [list]}
  - {apiGroups: [''], resources: [persistentvolumes], verbs: [get, list]}
  - {apiGroups: [admissionregistration.k8s.io], resources: [validatingwebhookconfigurations], resourceNames: [quorate-drain-db.db], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [clusterrolebindings], resourceNames: [quorate-drain-db.db], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [clusterroles], resourceNames: [quorate-drain-db.db], verbs: [delete, get]}
---
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [configmaps], resourceNames: [db-proxy, db-scripts], verbs: [delete, get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db], verbs: [delete, get, update]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-certificates], verbs: [delete, get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-members], verbs: [delete, get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db], verbs: [delete, get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db-credentials], verbs: [delete, get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-drain-db-status], verbs: [delete, get]}
  - {apiGroups: [''], resources: [events], verbs: [list]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [db], verbs: [delete, get]}
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [delete, get, list, watch]}
  - {apiGroups: [''], resources: [pods], verbs: [list, watch]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-db-certificates], verbs: [delete, get]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-db-generated], verbs: [delete, get]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-dns-db-credentials], verbs: [delete, get]}
  - {apiGroups: [''], resources: [serviceaccounts], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [db], verbs: [delete, get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db], verbs: [delete, get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db-pod], verbs: [delete, get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db.euw1, quorate-dns-db.usw1], verbs: [delete, get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db], verbs: [delete, get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db.euw1, quorate-drain-db.usw1], verbs: [delete, get]}
  - {apiGroups: [''], resources: [services], resourceNames: [db, db-public, db-read, quorate-dns-db, quorate-drain-db], verbs: [delete, get]}
  - {apiGroups: ['*'], resources: ['*'], verbs: [list]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list, watch]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [db-proxy], verbs: [delete, get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-dns-db], verbs: [delete, get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-drain-db], verbs: [delete, get]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [delete, get, list, patch, watch]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [quorate-db], verbs: [delete, get, update]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [quorate-dns-db-sync], verbs: [delete, get]}
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies], resourceNames: [quorate-dns-db, quorate-drain-db], verbs: [delete, get]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], resourceNames: [db, db-proxy, db-read, quorate-dns-db, quorate-drain-db], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-dns-db], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-dns-db-credentials], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-dns-db-pod], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-dns-db.euw1, quorate-dns-db.usw1], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-drain-db, quorate-drain-db-pod, quorate-drain-db.euw1, quorate-drain-db.usw1], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-dns-db], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-dns-db-credentials], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-dns-db-pod], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-dns-db.euw1, quorate-dns-db.usw1], verbs: [delete, get]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-drain-db, quorate-drain-db-pod, quorate-drain-db.euw1, quorate-drain-db.usw1], verbs: [delete, get]}
---
kind: Role
metadata: {namespace: quorate-db-ca}
rules:
  - {apiGroups: [''], resources: [namespaces], resourceNames: [quorate-db-ca], verbs: [delete, get]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-db-ca], verbs: [delete, get]}
  - {apiGroups: ['*'], resources: ['*'], verbs: [list]}
# mode volumes
kind: ClusterRole
rules:
  - {apiGroups: [''], resources: [persistentvolumes], verbs: [get, list, patch]}
---
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [create, delete, get]}
  - {apiGroups: [''], resources: [resourcequotas], verbs: [list]}
# mode resize
kind: ClusterRole
rules:
  - {apiGroups: [storage.k8s.io], resources: [storageclasses], verbs: [list]}
---
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [events], verbs: [list]}
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [patch]}
  - {apiGroups: [''], resources: [resourcequotas], verbs: [list]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [create]}
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [db, db-read], verbs: [delete]}
# mode preflight
kind: ClusterRole
rules:
  - {apiGroups: [''], resources: [configmaps], verbs: [list]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-sandbox], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}
  - {apiGroups: [''], resources: [nodes], verbs: [list]}
  - {apiGroups: [''], resources: [persistentvolumes], verbs: [get]}
  - {apiGroups: [''], resources: [pods], verbs: [list]}
  - {apiGroups: [''], resources: [services], verbs: [list]}
  - {apiGroups: [networking.k8s.io], resources: [servicecidrs], verbs: [list]}
  - {apiGroups: [storage.k8s.io], resources: [storageclasses], verbs: [list]}
---
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-certificates], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-members], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db-credentials], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-drain-db-status], verbs: [get]}
  - {apiGroups: [''], resources: [events], verbs: [list]}
  - {apiGroups: [''], resources: [limitranges], verbs: [list]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [db], verbs: [get]}
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [list]}
  - {apiGroups: [''], resources: [pods], verbs: [list]}
  - {apiGroups: [''], resources: [resourcequotas], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [db-proxy], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [quorate-db], verbs: [get]}
---
kind: Role
metadata: {namespace: kube-system}
rules:
  - {apiGroups: [''], resources: [configmaps], resourceNames: [cluster-autoscaler-status], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [coredns, coredns-custom, kube-dns, node-local-dns, nodelocaldns], verbs: [get]}
# mode probe
kind: ClusterRole
rules:
  - {apiGroups: [''], resources: [configmaps], verbs: [list]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-sandbox], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}
  - {apiGroups: [''], resources: [nodes], verbs: [list]}
  - {apiGroups: [''], resources: [persistentvolumes], verbs: [get]}
  - {apiGroups: [''], resources: [pods], verbs: [list]}
  - {apiGroups: [''], resources: [services], verbs: [list]}
  - {apiGroups: [networking.k8s.io], resources: [servicecidrs], verbs: [list]}
  - {apiGroups: [storage.k8s.io], resources: [storageclasses], verbs: [list]}
---
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-certificates], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-members], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db-credentials], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-drain-db-status], verbs: [get]}
  - {apiGroups: [''], resources: [events], verbs: [list]}
  - {apiGroups: [''], resources: [limitranges], verbs: [list]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [db], verbs: [get]}
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [list]}
  - {apiGroups: [''], resources: [pods], verbs: [list]}
  - {apiGroups: [''], resources: [pods/exec], verbs: [create, get]}
  - {apiGroups: [''], resources: [resourcequotas], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [db-proxy], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list]}
  - {apiGroups: [batch], resources: [jobs], verbs: [create, delete]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [quorate-db], verbs: [get]}
---
kind: Role
metadata: {namespace: kube-system}
rules:
  - {apiGroups: [''], resources: [configmaps], resourceNames: [cluster-autoscaler-status], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [coredns, coredns-custom, kube-dns, node-local-dns, nodelocaldns], verbs: [get]}
# mode dns-serve
kind: ClusterRole
rules:
  - {apiGroups: [''], resources: [configmaps], verbs: [list]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-sandbox], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}
  - {apiGroups: [''], resources: [nodes], verbs: [list]}
  - {apiGroups: [''], resources: [persistentvolumes], verbs: [get]}
---
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-certificates], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-members], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db-credentials], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-drain-db-status], verbs: [get]}
  - {apiGroups: [''], resources: [events], verbs: [list]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [db], verbs: [get]}
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [list]}
  - {apiGroups: [''], resources: [pods], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [db-proxy], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [quorate-db], verbs: [get]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
# mode dns-sync
kind: ClusterRole
rules:
  - {apiGroups: [''], resources: [configmaps], verbs: [list]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-sandbox], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}
  - {apiGroups: [''], resources: [nodes], verbs: [list]}
  - {apiGroups: [''], resources: [persistentvolumes], verbs: [get]}
---
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-certificates], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-members], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db-credentials], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-drain-db-status], verbs: [get]}
  - {apiGroups: [''], resources: [events], verbs: [list]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [db], verbs: [get]}
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [list]}
  - {apiGroups: [''], resources: [pods], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [db-proxy], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [quorate-db], verbs: [get]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [quorate-dns-db-sync], verbs: [get, update]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
# mode dns-verify
kind: ClusterRole
rules:
  - {apiGroups: [''], resources: [configmaps], verbs: [list]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-sandbox], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}
  - {apiGroups: [''], resources: [nodes], verbs: [list]}
  - {apiGroups: [''], resources: [persistentvolumes], verbs: [get]}
---
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-certificates], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-members], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db-credentials], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-drain-db-status], verbs: [get]}
  - {apiGroups: [''], resources: [events], verbs: [list]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [db], verbs: [get]}
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [list]}
  - {apiGroups: [''], resources: [pods], verbs: [list]}
  - {apiGroups: [''], resources: [pods/exec], verbs: [create, get]}
  - {apiGroups: [''], resources: [pods/portforward], verbs: [create, get]}
  - {apiGroups: [''], resources: [serviceaccounts], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [db-proxy], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [quorate-db], verbs: [get]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
# mode dns-stub
kind: ClusterRole
rules:
  - {apiGroups: [''], resources: [configmaps], verbs: [list]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-sandbox], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}
  - {apiGroups: [''], resources: [nodes], verbs: [list]}
  - {apiGroups: [''], resources: [persistentvolumes], verbs: [get]}
---
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-certificates], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-members], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db-credentials], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-drain-db-status], verbs: [get]}
  - {apiGroups: [''], resources: [events], verbs: [list]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [db], verbs: [get]}
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [list]}
  - {apiGroups: [''], resources: [pods], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [db-proxy], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [quorate-db], verbs: [get]}
---
kind: Role
metadata: {namespace: kube-system}
rules:
  - {apiGroups: [''], resources: [configmaps], verbs: [create]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [coredns, coredns-custom, kube-dns], verbs: [get, update]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [node-local-dns, nodelocaldns], verbs: [get, update]}
  - {apiGroups: [''], resources: [services], resourceNames: [kube-dns], verbs: [get]}
# mode sql
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [pods], verbs: [get]}
  - {apiGroups: [''], resources: [pods/exec], verbs: [create, get]}
# mode backup
kind: ClusterRole
rules:
  - {apiGroups: [''], resources: [configmaps], verbs: [list]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-sandbox], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}
  - {apiGroups: [''], resources: [nodes], verbs: [list]}
  - {apiGroups: [''], resources: [persistentvolumes], verbs: [get]}
---
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db], verbs: [get, update]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-certificates], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-members], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db-credentials], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-drain-db-status], verbs: [get]}
  - {apiGroups: [''], resources: [events], verbs: [list]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [db], verbs: [get]}
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [list]}
  - {apiGroups: [''], resources: [pods], verbs: [create, delete, get, list]}
  - {apiGroups: [''], resources: [pods/exec], verbs: [create, get]}
  - {apiGroups: [''], resources: [serviceaccounts], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [db-proxy], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [quorate-db], verbs: [get]}
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [create, delete, list]}
# mode backup-verify
kind: ClusterRole
rules:
  - {apiGroups: [''], resources: [configmaps], verbs: [create, list]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-sandbox], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], verbs: [create, delete, get, list]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}
  - {apiGroups: [''], resources: [nodes], verbs: [list]}
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [create, get]}
  - {apiGroups: [''], resources: [persistentvolumes], verbs: [get, patch]}
  - {apiGroups: [''], resources: [pods], verbs: [create, list]}
  - {apiGroups: [''], resources: [pods/exec], verbs: [create, get]}
  - {apiGroups: [''], resources: [secrets], verbs: [create]}
---
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-certificates], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-members], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db-credentials], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-drain-db-status], verbs: [get]}
  - {apiGroups: [''], resources: [events], verbs: [list]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [db], verbs: [get]}
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [list]}
  - {apiGroups: [''], resources: [pods], verbs: [list]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [db-archive], verbs: [get]}
  - {apiGroups: [''], resources: [serviceaccounts], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [db-proxy], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [quorate-db], verbs: [get]}
# mode restore
kind: ClusterRole
rules:
  - {apiGroups: [''], resources: [configmaps], verbs: [list]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-sandbox], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [db], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [quorate-db-ca], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [nodes], verbs: [list]}
  - {apiGroups: [''], resources: [persistentvolumes], verbs: [get, list, patch]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-db-ca], verbs: [create, get, patch]}
  - {apiGroups: [admissionregistration.k8s.io], resources: [validatingwebhookconfigurations], resourceNames: [quorate-drain-db.db], verbs: [create, delete, get, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [clusterrolebindings], resourceNames: [quorate-drain-db.db], verbs: [create, delete, get, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [clusterroles], resourceNames: [quorate-drain-db.db], verbs: [create, delete, get, patch]}
---
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [configmaps], verbs: [create, get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [db-proxy, db-scripts], verbs: [create, delete, get, patch]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db], verbs: [get, list, update, watch]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-certificates], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-members], verbs: [get, update]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db-credentials], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-drain-db-status], verbs: [create, delete, get, patch]}
  - {apiGroups: [''], resources: [events], verbs: [list]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [db], verbs: [get, patch]}
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [create, delete, get, list, patch, watch]}
  - {apiGroups: [''], resources: [pods], verbs: [create, delete, get, list, watch]}
  - {apiGroups: [''], resources: [pods/eviction], resourceNames: [quorate-drain-db-probe], verbs: [create]}
  - {apiGroups: [''], resources: [pods/exec], verbs: [create, get]}
  - {apiGroups: [''], resources: [pods/exec], resourceNames: [db-0], verbs: [create, get]}
  - {apiGroups: [''], resources: [pods/portforward], verbs: [create, get]}
  - {apiGroups: [''], resources: [resourcequotas], verbs: [list]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [db-import], verbs: [get]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-db-certificates], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-db-generated], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-dns-db-credentials], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [secrets], resourceNames: [quorate-drain-db-credentials], verbs: [create, get, patch]}
  - {apiGroups: [''], resources: [serviceaccounts], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [db], verbs: [create, delete, get, patch]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db-pod], verbs: [create, delete, get, patch]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db.euw1, quorate-dns-db.usw1], verbs: [create, delete, get, patch]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db.euw1, quorate-drain-db.usw1], verbs: [create, delete, get, patch]}
  - {apiGroups: [''], resources: [serviceaccounts/token], resourceNames: [quorate-dns-db], verbs: [create]}
  - {apiGroups: [''], resources: [serviceaccounts/token], resourceNames: [quorate-dns-db.euw1, quorate-dns-db.usw1], verbs: [create]}
  - {apiGroups: [''], resources: [serviceaccounts/token], resourceNames: [quorate-drain-db.euw1], verbs: [create]}
  - {apiGroups: [''], resources: [serviceaccounts/token], resourceNames: [quorate-drain-db.usw1], verbs: [create]}
  - {apiGroups: [''], resources: [services], resourceNames: [db, db-public, db-read, quorate-dns-db, quorate-drain-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list, watch]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [db-proxy], verbs: [create, delete, get, patch]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-dns-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-drain-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list, watch]}
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [db], verbs: [create, get, patch]}
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [db-read], verbs: [create, delete, get, patch]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [quorate-db], verbs: [get, update]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch]}
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [create, delete, list]}
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies], resourceNames: [quorate-dns-db, quorate-drain-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], resourceNames: [db, db-proxy, db-read, quorate-dns-db, quorate-drain-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets/status], verbs: [update]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-dns-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-dns-db-credentials], verbs: [create, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-dns-db-pod], verbs: [create, delete, get, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-dns-db.euw1, quorate-dns-db.usw1], verbs: [create, delete, get, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [quorate-drain-db, quorate-drain-db-pod, quorate-drain-db.euw1, quorate-drain-db.usw1], verbs: [create, delete, get, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-dns-db], verbs: [create, delete, get, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-dns-db-credentials], verbs: [create, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-dns-db-pod], verbs: [create, delete, get, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-dns-db.euw1, quorate-dns-db.usw1], verbs: [create, delete, get, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], resourceNames: [quorate-drain-db, quorate-drain-db-pod, quorate-drain-db.euw1, quorate-drain-db.usw1], verbs: [create, delete, get, patch]}
# mode profile-test
kind: ClusterRole
rules:
  - {apiGroups: [''], resources: [configmaps], verbs: [create, delete, get, list, patch, update, watch]}
  - {apiGroups: [''], resources: [events], verbs: [list]}
  - {apiGroups: [''], resources: [limitranges], verbs: [list]}
  - {apiGroups: [''], resources: [namespaces], verbs: [create, delete, get, list, patch]}
  - {apiGroups: [''], resources: [nodes], verbs: [list]}
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [create, delete, get, list, patch, update, watch]}
  - {apiGroups: [''], resources: [persistentvolumes], verbs: [get, list, patch]}
  - {apiGroups: [''], resources: [pods], verbs: [create, delete, get, list, patch, update, watch]}
  - {apiGroups: [''], resources: [pods/eviction], verbs: [create]}
  - {apiGroups: [''], resources: [pods/exec], verbs: [create, get]}
  - {apiGroups: [''], resources: [pods/log], verbs: [get]}
  - {apiGroups: [''], resources: [pods/portforward], verbs: [create, get]}
  - {apiGroups: [''], resources: [resourcequotas], verbs: [list]}
  - {apiGroups: [''], resources: [secrets], verbs: [create, delete, get, list, patch, update, watch]}
  - {apiGroups: [''], resources: [serviceaccounts], verbs: [create, delete, get, list, patch, update, watch]}
  - {apiGroups: [''], resources: [serviceaccounts/token], verbs: [create]}
  - {apiGroups: [''], resources: [services], verbs: [create, delete, get, list, patch, update, watch]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list, watch]}
  - {apiGroups: [apps], resources: [deployments], verbs: [create, delete, get, list, patch, update, watch]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [create, delete, get, list, patch, update, watch]}
  - {apiGroups: [batch], resources: [jobs], verbs: [create, delete, get, list, patch, update, watch]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create, delete, get, list, patch, update, watch]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch]}
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [create, delete, get, list, patch, update, watch]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [create, delete, get, list, patch, update, watch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], verbs: [create, delete, get, list, patch, update, watch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles], verbs: [create, delete, get, list, patch, update, watch]}
  - {apiGroups: [storage.k8s.io], resources: [storageclasses], verbs: [list]}
# mode monitor
kind: ClusterRole
rules:
  - {apiGroups: [''], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}
  - {apiGroups: [''], resources: [nodes], verbs: [list]}
---
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-certificates], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-db-members], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-dns-db-credentials], verbs: [get]}
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-drain-db-status], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [db], verbs: [get]}
  - {apiGroups: [''], resources: [persistentvolumeclaims], verbs: [list]}
  - {apiGroups: [''], resources: [pods], verbs: [list]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [''], resources: [serviceaccounts], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [db-proxy], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-dns-db], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [quorate-drain-db], verbs: [get]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [quorate-db], verbs: [get]}
# mode monitor-exec
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [pods/exec], verbs: [create, get]}
# mode logs
kind: Role
metadata: {namespace: db}
rules:
  - {apiGroups: [''], resources: [pods], verbs: [list]}
  - {apiGroups: [''], resources: [pods/log], verbs: [get]}
# mode init
kind: ClusterRole
rules:
  - {apiGroups: [''], resources: [configmaps], resourceNames: [quorate-sandbox], verbs: [get]}
  - {apiGroups: [''], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}
  - {apiGroups: [''], resources: [nodes], verbs: [list]}
  - {apiGroups: [''], resources: [pods], verbs: [list]}
  - {apiGroups: [''], resources: [services], verbs: [list]}
  - {apiGroups: [''], resources: [services], resourceNames: [kubernetes], verbs: [get]}
  - {apiGroups: [networking.k8s.io], resources: [servicecidrs], verbs: [list]}
  - {apiGroups: [storage.k8s.io], resources: [storageclasses], verbs: [list]}
