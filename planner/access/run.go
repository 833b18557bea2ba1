package access

import "quorate.dev/quorate/regions"

// run adds what an apply needs besides writing the overlay's objects.
func (b *needs) run() {
	b.lock()
	b.here("to create the deployment lock (RBAC cannot restrict create by name)", coordination, "leases", "", "create")
	b.here("to create the state ConfigMap (RBAC cannot restrict create by name)", core, "configmaps", "", "create")
	b.here("to replace a replica that is stuck at an old revision", core, "pods", "", "delete")
	b.memberList("update")
	b.certificates()
	if b.site.Inside {
		b.here("to issue credentials for the DNS servers", core, "serviceaccounts/token", regions.NameServerName(b.site.Deployment),
			"create")
		b.here("to issue credentials for the DNS servers", core, "secrets", regions.CredentialsName(b.site.Deployment), "get", "create",
			"patch")
		b.accounts()
	}
}

// lock adds the permissions of a run that changes an installed deployment while some replicas stay up.
func (b *needs) lock() {
	b.follow()
	why := "to block pod evictions in this cluster while a replica in another cluster is updated"
	b.add(why, true, policy, "poddisruptionbudgets", b.site.Namespace, "", "list")
	b.add(why, true, policy, "poddisruptionbudgets/status", b.site.Namespace, "", "update")
	if b.site.Execs {
		b.here("to run database commands, such as initialisation, inside a replica (WebSocket needs \"get\" and SPDY needs \"create\"; "+
			"Kubernetes 1.35 and later require both)",
			core, "pods/exec", "", "get", "create")
	}
	if b.site.Inside {
		b.here("to query the in-cluster DNS server", core, "pods/portforward", "", "get", "create")
	}
}

// follow adds the permissions that every run needs.
func (b *needs) follow() {
	record := regions.RecordName(b.site.Deployment)
	for _, r := range [][2]string{{apps, "statefulsets"}, {apps, "controllerrevisions"}, {core, "pods"}, {core, "persistentvolumeclaims"}} {
		b.here("to watch the status of the replicas during a run", r[0], r[1], "", "watch")
	}
	b.here("to acquire and renew the deployment lock", coordination, "leases", record, "update")
	b.here("to update the state ConfigMap", core, "configmaps", record, "update")
}

func (b *needs) client() {
	b.here("to run the database client inside a replica (WebSocket needs \"get\" and SPDY needs \"create\"; Kubernetes 1.35 and later "+
		"require both)", core,
		"pods/exec", "", "get", "create")
	b.add("to choose a ready replica; without this permission the first replica is used", true, core, "pods", b.site.Namespace, "", "get")
}

// memberList adds a verb on the member list ConfigMap, if there is one. The permission to create the state ConfigMap covers its creation.
func (b *needs) memberList(verb string) {
	if b.site.ListsMembers {
		b.here("to access the ConfigMap with the member list, which a replica with an empty volume uses to join the database", core,
			"configmaps",
			regions.MemberListName(b.site.Deployment), verb)
	}
}
