package access

import "quorate.dev/quorate/regions"

// drill adds the permissions for a drill, which does not apply the overlay but creates self-expiring objects that block or isolate pods
// (regions/kube/drill_faults.go).
func (b *needs) drill() {
	b.state()
	b.volumes()
	b.slices()
	b.lock()
	name := regions.DrillName(b.site.Deployment)
	b.here("to create the Job that reverts a drill if quorate is interrupted (RBAC cannot restrict create by name)", batch, "jobs", "",
		"create")
	b.here("to manage the Job that reverts a drill if quorate is interrupted", batch, "jobs", name, "get", "patch", "delete")
	b.here("to create the ResourceQuota that blocks pod creation during a drill (RBAC cannot restrict create by name)", core,
		"resourcequotas", "", "create")
	b.here("to delete the ResourceQuota that blocks pod creation during a drill", core, "resourcequotas", name, "delete")
	b.here("to create the NetworkPolicy that isolates pods during a drill (RBAC cannot restrict create by name)", networking,
		"networkpolicies", "", "create")
	b.here("to delete the NetworkPolicy that isolates pods during a drill", networking, "networkpolicies", name, "delete")
	b.here("to find NetworkPolicies that would still allow the traffic", networking, "networkpolicies", "", "list")
	for _, r := range [][2]string{{core, "services"}, {discovery, "endpointslices"}} {
		b.add("to read the API server's addresses for the \"api-loss\" drill", true, r[0], r[1], "default", "kubernetes", "get")
	}
	b.here("to test that a drill blocks pod creation, and to trigger pod recreation after the drill", core, "pods", "", "create")
	b.here("to delete the pods that a drill targets", core, "pods", "", "get", "delete")
	b.here("to mark each StatefulSet as locked by the current run, and to make its controller recreate pods immediately", apps,
		"statefulsets", "", "get",
		"patch")
}
