package access

import "quorate.dev/quorate/regions"

// addApplyPermissions adds what an apply needs besides writing the overlay's objects.
func (b *requirementsBuilder) addApplyPermissions() {
	b.addDisruptionPermissions()
	b.addNamespaced("to create the deployment lock (RBAC cannot restrict create by name)", coordinationGroup, "leases", "", "create")
	b.addNamespaced("to create the state ConfigMap (RBAC cannot restrict create by name)", coreGroup, "configmaps", "", "create")
	b.addNamespaced("to replace a replica that is stuck at an old revision", coreGroup, "pods", "", "delete")
	b.addMemberListAccess("update")
	b.addLoadBalancerAccess("create", "get", "update", "delete")
	if b.cluster.ProbesHairpin {
		b.addNetworkProbe()
	}
	b.addCertificateManagement()
	b.addGeneratedSecretAccess("create", "patch")
	b.addConnectionSecretAccess("get", "create", "patch") // a role that only plans reads no application's password
	for _, name := range b.cluster.PasswordSecrets {
		b.addNamespaced("to read a password that spec.roles names", coreGroup, "secrets", name, "get")
	}
	b.addWebhookSecretAccess(false, "get", "create", "patch")
	b.addScheduleTokens()
	if name := b.cluster.ImportSecret; name != "" {
		b.addVerbs("to pass the source's credentials to `quorate import`", true, coreGroup, "secrets", b.cluster.Namespace, name, "get")
	}
	if b.cluster.ChecksImage {
		b.addNamespaced("to check a new image in a temporary pod", coreGroup, "pods", "", "create", "delete")
	}
	if b.cluster.Inside {
		b.addNamespaced("to issue credentials for the DNS servers", coreGroup, "serviceaccounts/token",
			regions.DNSServerName(b.cluster.Deployment),
			"create")
		b.addNamespaced("to issue credentials for the DNS servers", coreGroup, "secrets",
			regions.CredentialsSecretName(b.cluster.Deployment), "get", "create",
			"patch")
		b.addDNSServiceAccounts()
	}
}

func (b *requirementsBuilder) addGeneratedSecretAccess(verbs ...string) {
	if b.cluster.GeneratesSecret {
		b.addNamespaced("to manage the Secret that all replicas share", coreGroup, "secrets",
			regions.GeneratedSecretName(b.cluster.Deployment), verbs...)
	}
}

func (b *requirementsBuilder) addConnectionSecretAccess(verbs ...string) {
	for _, name := range b.cluster.ConnectionSecrets {
		b.addNamespaced("to manage the connection Secrets of spec.roles", coreGroup, "secrets", name, verbs...)
	}
}

// addDisruptionPermissions adds the permissions of a run that changes an installed deployment while some replicas stay up.
func (b *requirementsBuilder) addDisruptionPermissions() {
	b.addCommonRunPermissions()
	reason := "to block pod evictions in this cluster while a replica in another cluster is updated"
	b.addVerbs(reason, true, policyGroup, "poddisruptionbudgets", b.cluster.Namespace, "", "list")
	b.addVerbs(reason, true, policyGroup, "poddisruptionbudgets/status", b.cluster.Namespace, "", "update")
	if b.cluster.Execs {
		b.addNamespaced("to run database commands, such as initialisation, inside a replica (WebSocket needs \"get\" and SPDY needs "+
			"\"create\"; "+
			"Kubernetes 1.35 and later require both)",
			coreGroup, "pods/exec", "", "get", "create")
	}
	if b.cluster.UsesHTTP {
		b.addNamespaced("to send the profile's HTTP requests to a replica", coreGroup, "pods/portforward", "", "get", "create")
	}
	if b.cluster.Inside {
		b.addNamespaced("to query the in-cluster DNS server", coreGroup, "pods/portforward", "", "get", "create")
	}
}

// addCommonRunPermissions adds the permissions that every run needs.
func (b *requirementsBuilder) addCommonRunPermissions() {
	stateName := regions.StateConfigMapName(b.cluster.Deployment)
	for _, r := range [][2]string{{appsGroup, "statefulsets"}, {appsGroup, "controllerrevisions"}, {coreGroup, "pods"}, {
		coreGroup,
		"persistentvolumeclaims",
	}} {
		b.addNamespaced("to watch the status of the replicas during a run", r[0], r[1], "", "watch")
	}
	b.addLoadBalancerAccess("watch")
	b.addNamespaced("to acquire and renew the deployment lock", coordinationGroup, "leases", stateName, "update")
	b.addNamespaced("to update the state ConfigMap", coreGroup, "configmaps", stateName, "update")
}

func (b *requirementsBuilder) addLogs() {
	b.addNamespaced("to find the replicas and DNS servers", coreGroup, "pods", "", "list")
	b.addNamespaced("to read container logs", coreGroup, "pods/log", "", "get")
}

func (b *requirementsBuilder) addDatabaseClient() {
	if b.cluster.NeedsProfileApproval {
		b.addNamespaced("to check that the profile is approved", coreGroup, "configmaps", regions.StateConfigMapName(b.cluster.Deployment),
			"get")
	}
	b.addNamespaced("to run the database client inside a replica (WebSocket needs \"get\" and SPDY needs \"create\"; Kubernetes 1.35 "+
		"and later "+
		"require both)", coreGroup,
		"pods/exec", "", "get", "create")
	if b.cluster.ClientUsesHTTP {
		b.addNamespaced("to find the leader", coreGroup, "pods/portforward", "", "get", "create")
	}
	b.addVerbs("to choose a ready replica; without this permission the first replica is used", true, coreGroup, "pods",
		b.cluster.Namespace, "", "get")
}

// addMemberListAccess adds a verb on the member list ConfigMap, if there is one. The permission to create the state ConfigMap covers its
// creation.
func (b *requirementsBuilder) addMemberListAccess(verb string) {
	if b.cluster.ListsMembers {
		b.addNamespaced("to access the ConfigMap with the member list, which a replica with an empty volume uses to join the database",
			coreGroup,
			"configmaps",
			regions.MemberListName(b.cluster.Deployment), verb)
	}
}

// addLoadBalancerAccess adds verbs on all Services of the namespace, because the names of the load balancers change with the replica count.
func (b *requirementsBuilder) addLoadBalancerAccess(verbs ...string) {
	if b.cluster.LoadBalancers {
		b.addNamespaced("to access the replicas' load balancer Services", coreGroup, "services", "", verbs...)
	}
}
