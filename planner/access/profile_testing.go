package access

import "quorate.dev/quorate/regions/drains"

// addProfileTest adds the permissions to install, change and delete a deployment in a scratch namespace (cmd/internal/profiletest). The
// namespace and the objects have random names, so all permissions are cluster-wide.
func (b *requirementsBuilder) addProfileTest() {
	add := func(reason, group, resource string, verbs ...string) {
		b.addVerbs(reason, false, group, resource, "", "", verbs...)
	}
	add("to manage the scratch namespace, which has a random name", coreGroup, "namespaces", "get", "list", "create", "patch", "delete")
	for group, resources := range map[string][]string{
		coreGroup:         {"configmaps", "secrets", "services", "serviceaccounts", "pods", "persistentvolumeclaims"},
		appsGroup:         {"statefulsets", "deployments"},
		batchGroup:        {"jobs"},
		policyGroup:       {"poddisruptionbudgets"},
		networkingGroup:   {"networkpolicies"},
		rbacGroup:         {"roles", "rolebindings"},
		coordinationGroup: {"leases"},
	} {
		for _, resource := range resources {
			add("to manage the scratch deployment", group, resource, "get", "list", "watch", "create", "update", "patch", "delete")
		}
	}
	add("to read the status of the replicas", appsGroup, "controllerrevisions", "list", "watch")
	add("to run the profile's commands", coreGroup, "pods/exec", "get", "create")
	add("to query the scratch DNS server, and to check certificates", coreGroup, "pods/portforward", "get", "create")
	add("to apply the scratch DNS server's Role", discoveryGroup, "endpointslices", "get", "list", "watch")
	add("to apply the scratch DNS server's Role", coreGroup, "serviceaccounts/token", "create")
	add("to avoid volumes that share a directory with production", "storage.k8s.io", "storageclasses", "list")
	add("to avoid existing PVs, and to delete the scratch PVs", coreGroup, "persistentvolumes", "get", "list", "patch")
	b.addVerbs("to show the log of a failing container", true, coreGroup, "pods/log", "", "", "get")
	for _, r := range [][2]string{
		{coreGroup, "nodes"}, {coreGroup, "events"}, {coreGroup, "resourcequotas"}, {coreGroup, "limitranges"},
	} {
		b.addVerbs("for the preflight checks, and to report why a pod does not start", true, r[0], r[1], "", "", "list")
	}
	for _, object := range b.cluster.Objects {
		if ref := objectRefOf(object); ref.Kind == "Role" && !drains.IsObject(b.cluster.Deployment, ref) { // the test has no webhook
			b.addPermissionsGrantedByRole(object, true)
		}
	}
	for i := range b.list {
		b.list[i].Namespace, b.list[i].Name = "", ""
	}
}
