package access

import (
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/schedules"
)

// API groups.
const (
	coreGroup         = ""
	appsGroup         = "apps"
	batchGroup        = "batch"
	networkingGroup   = "networking.k8s.io"
	coordinationGroup = "coordination.k8s.io"
	discoveryGroup    = "discovery.k8s.io"
	policyGroup       = "policy"
	rbacGroup         = "rbac.authorization.k8s.io"
)

// Objects that regions/kube/observed_cluster_info.go reads in every cluster.
const (
	systemNamespace      = "kube-system"
	sandboxConfigMapName = "quorate-sandbox"
)

// requirementsBuilder collects the requirements of one cluster.
type requirementsBuilder struct {
	cluster TargetCluster
	list    []Requirement
}

func (b *requirementsBuilder) addVerbs(reason string, optional bool, group, resource, namespace, name string, verbs ...string) {
	for _, verb := range verbs {
		permission := regions.Permission{Verb: verb, Group: group, Resource: resource, Namespace: namespace, Name: name}
		b.list = append(b.list, Requirement{Permission: permission, Why: reason, Optional: optional})
	}
}

// addNamespaced adds required permissions in the deployment's namespace.
func (b *requirementsBuilder) addNamespaced(reason, group, resource, name string, verbs ...string) {
	b.addVerbs(reason, false, group, resource, b.cluster.Namespace, name, verbs...)
}

func (b *requirementsBuilder) addClusterIdentityReads() {
	b.addVerbs("to read the cluster's UID and detect a wrong context", false, coreGroup, "namespaces", "", systemNamespace, "get")
	b.addVerbs("to check whether the cluster is a sandbox", true, coreGroup, "configmaps", "", sandboxConfigMapName, "get")
	if b.cluster.HostNetwork {
		b.addVerbs("to check the nodes of replicas in the host network for public addresses", false, coreGroup, "nodes", "", "", "list")
	} else {
		b.addVerbs("to read the nodes' availability zones; without this permission quorate relies on the zones in the topology", true,
			coreGroup, "nodes", "", "", "list")
	}
	b.addNamespaced("to check whether the namespace exists", coreGroup, "namespaces", b.cluster.Namespace, "get")
}

// addStateReads adds the permissions to observe the deployment (regions/kube/observed_state.go).
func (b *requirementsBuilder) addStateReads() {
	stateName := regions.StateConfigMapName(b.cluster.Deployment)
	b.addVerbs("to search all namespaces for the state ConfigMaps of conflicting quorate installations; required only for the first "+
		"installation (RBAC cannot restrict list by label)",
		b.cluster.Recorded, coreGroup, "configmaps", "", "", "list")
	b.addNamespaced("to read the status of the replicas", appsGroup, "statefulsets", "", "list")
	b.addNamespaced("to read the status of the replicas", appsGroup, "controllerrevisions", "", "list")
	b.addNamespaced("to read the status of the replicas", coreGroup, "pods", "", "list")
	b.addNamespaced("to read the status of the replicas", coreGroup, "persistentvolumeclaims", "", "list")
	b.addVerbs("to read the reclaim policy of PVs", true, coreGroup, "persistentvolumes", "", "", "get")
	b.addVerbs("to report why a pod was not created", true, coreGroup, "events", b.cluster.Namespace, "", "list")
	b.addNamespaced("to read the state ConfigMap", coreGroup, "configmaps", stateName, "get")
	b.addNamespaced("to see which run holds the deployment lock", coordinationGroup, "leases", stateName, "get")
	b.addMemberListAccess("get")
	b.addLoadBalancerAccess("list")
	if b.cluster.Proxies {
		b.addNamespaced("to read the status of the proxies", appsGroup, "deployments", regions.ProxyName(b.cluster.Deployment), "get")
	}
	b.addWebhookReads()
	b.addScheduleReads()
	if b.cluster.Secure {
		b.addNamespaced("to read the replicas' public certificates (no private keys)", coreGroup, "configmaps",
			regions.CertificatesName(b.cluster.Deployment), "get")
	}
	if b.cluster.Inside {
		dnsServer := regions.DNSServerName(b.cluster.Deployment)
		b.addNamespaced("to read the status of the in-cluster DNS server", coreGroup, "serviceaccounts", dnsServer, "get")
		b.addNamespaced("to read the status of the in-cluster DNS server", appsGroup, "deployments", dnsServer, "get")
		b.addVerbs("to list the ServiceAccounts that other clusters' DNS servers use in this cluster", true, coreGroup, "serviceaccounts",
			b.cluster.Namespace, "", "list")
		b.addVerbs("to check which DNS server credentials are due for renewal, without reading the Secret", true, coreGroup, "configmaps",
			b.cluster.Namespace,
			regions.CredentialsSecretName(b.cluster.Deployment), "get")
	}
}

// addPVReads adds the permission to find the nodes that can mount a replica's PV (regions/kube/pod_scheduling.go).
func (b *requirementsBuilder) addPVReads() {
	b.addVerbs("to find the nodes that can mount a replica's PV when the replica's node is unschedulable; without this permission quorate "+
		"assumes that every node in the same availability zone can mount the PV", true,
		coreGroup, "persistentvolumes", "", "", "get")
}

func (b *requirementsBuilder) addEndpointSliceWatch() {
	b.addNamespaced("to watch the pod IP addresses for the DNS records", discoveryGroup, "endpointslices", "", "list", "watch")
	b.addLoadBalancerAccess("list", "watch")
}

// addClusterDNSWrites adds the permissions to edit the cluster DNS configuration (regions/kube/dns_configmap.go).
func (b *requirementsBuilder) addClusterDNSWrites() {
	reason := "to write the stub domain entry into the cluster DNS configuration"
	for _, name := range []string{"coredns", "coredns-custom", "kube-dns"} {
		b.addVerbs(reason, false, coreGroup, "configmaps", systemNamespace, name, "get", "update")
	}
	for _, name := range nodeLocalDNSConfigMaps() {
		b.addVerbs("to write the stub domain entry into NodeLocal DNSCache, if it is installed", true, coreGroup, "configmaps",
			systemNamespace,
			name, "get",
			"update")
	}
	b.addVerbs("to create ConfigMap coredns-custom or kube-dns if it does not exist (RBAC cannot restrict create by name)", true, coreGroup,
		"configmaps",
		systemNamespace, "", "create")
	b.addVerbs("to read the cluster DNS address and avoid a forwarding loop", false, coreGroup, "services", systemNamespace,
		"kube-dns", "get")
}

func nodeLocalDNSConfigMaps() []string { return []string{"node-local-dns", "nodelocaldns"} }

func (b *requirementsBuilder) addClusterDNSReads() {
	for _, name := range append([]string{"coredns", "coredns-custom", "kube-dns"}, nodeLocalDNSConfigMaps()...) {
		b.addVerbs("to detect which cluster DNS the pods use", true, coreGroup, "configmaps", systemNamespace, name, "get")
	}
}

func (b *requirementsBuilder) addLeaderElection() {
	const reason = "for leader election among `quorate dns sync` processes (only in the cluster named by --lease-cluster)"
	b.addNamespaced(reason+" (RBAC cannot restrict create by name)", coordinationGroup, "leases", "", "create")
	b.addNamespaced(reason, coordinationGroup, "leases", regions.DNSSyncLeaseName(b.cluster.Deployment), "get", "update")
}

// addDNSVerification adds the permissions to resolve names inside replicas, and to query the in-cluster DNS servers.
func (b *requirementsBuilder) addDNSVerification() {
	b.addNamespaced("to run DNS lookups inside a replica (WebSocket needs \"get\" and SPDY needs \"create\"; Kubernetes 1.35 and later "+
		"require "+
		"both)", coreGroup, "pods/exec", "",
		"get", "create")
	if b.cluster.Inside {
		b.addNamespaced("to query the in-cluster DNS server", coreGroup, "pods/portforward", "", "get", "create")
	}
}

// addClusterResourceReads adds the permissions to read the cluster's capacity and limits (regions/kube/cluster_resources.go).
func (b *requirementsBuilder) addClusterResourceReads() {
	b.addVerbs("to check the StorageClasses", true, "storage.k8s.io", "storageclasses", "", "", "list")
	b.addCSIDriverReads()
	b.addVerbs("to calculate the free capacity of the nodes", true, coreGroup, "pods", "", "", "list")
	b.addVerbs("to check the ResourceQuotas", true, coreGroup, "resourcequotas", b.cluster.Namespace, "", "list")
	b.addVerbs("to check the LimitRanges", true, coreGroup, "limitranges", b.cluster.Namespace, "", "list")
	if b.cluster.Inside {
		const reason = "to check that the in-cluster DNS server's cluster IP is available"
		b.addVerbs(reason, true, coreGroup, "services", "", "", "list")
		b.addVerbs(reason, true, "networking.k8s.io", "servicecidrs", "", "", "list")
	}
	b.addVerbs("to check whether the Cluster Autoscaler can add nodes", true, coreGroup, "configmaps", systemNamespace,
		"cluster-autoscaler-status", "get")
}

// addCSIDriverReads adds the permissions of regions/kube/observed_platform.go.
func (b *requirementsBuilder) addCSIDriverReads() {
	for _, resource := range []string{"csidrivers", "csinodes"} {
		b.addVerbs("to check that a StorageClass has its CSI driver", true, "storage.k8s.io", resource, "", "", "list")
	}
}

// addNetworkProbe adds the permissions to run network checks in a short-lived pod or a replica (regions/kube/network_probe.go).
func (b *requirementsBuilder) addNetworkProbe() {
	b.addNamespaced("to create and delete the network check Job", batchGroup, "jobs", "", "create", "delete")
	b.addNamespaced("to run the network check inside a pod (WebSocket needs \"get\" and SPDY needs \"create\"; Kubernetes 1.35 and "+
		"later require "+
		"both)", coreGroup, "pods/exec", "",
		"get", "create")
}

func (b *requirementsBuilder) addReadOnly() {
	b.addStateReads()
	b.addPVReads()
	if b.cluster.ServesDNS {
		b.addEndpointSliceWatch()
	}
	b.addOverlayVerbs(func(apiResource) []string { return []string{"get"} })
}

// addOverlayWrites adds the permissions for server-side apply. A PATCH that creates an object is authorized a second time, as a create
// with the object's name.
func (b *requirementsBuilder) addOverlayWrites(deletes bool) {
	if b.cluster.HostNetwork {
		b.addVerbs("to check for host port conflicts; without this permission the check is skipped", true, coreGroup, "pods", "", "",
			"list")
	}
	checked := "the namespace admits the pods"
	if b.cluster.ReadsZoneLabel {
		checked += " and that the API server copies zone labels to them"
	}
	b.addVerbs("to check with a dry run that "+checked+"; without this permission the check is skipped", true, coreGroup, "pods",
		b.cluster.Namespace,
		"", "create")
	if len(b.cluster.Tasks) > 0 {
		b.addVerbs("to check with a dry run that the namespace admits the pods; without this permission the check is skipped", true,
			coreGroup, "pods", schedules.Namespace(b.cluster.Deployment), "", "create")
	}
	b.addOverlayVerbs(func(p apiResource) []string {
		switch {
		case p.kind == "Namespace" && !b.cluster.CreatesNamespace:
			return []string{"patch"}
		case b.needsAdministrator(p):
			return nil
		case !deletes && drains.IsClusterScopedObject(regions.ObjectRef{Kind: p.kind, Name: p.name}, b.cluster.Namespace):
			return nil // write access to the webhook's configuration would expose every request to the API server
		case deletes && b.mayPrune(p):
			return []string{"create", "patch", "delete"}
		}
		return []string{"create", "patch"}
	})
	for _, o := range b.cluster.Objects {
		if !b.needsAdministrator(apiResourceOf(objectRefOf(o))) {
			b.addPermissionsGrantedByRole(o, deletes)
		}
	}
	if deletes {
		b.addPruning()
	}
}

func (b *requirementsBuilder) addPruning() {
	for _, ref := range b.cluster.Owned {
		if p := apiResourceOf(ref); b.mayPrune(p) && !b.needsAdministrator(p) {
			b.addVerbs("to delete an object that is no longer in the overlay", false, p.group, p.resource, p.namespace, ref.Name, "get",
				"delete")
		}
	}
}

func (b *requirementsBuilder) addOverlayVerbs(verbs func(apiResource) []string) {
	for _, o := range b.cluster.Objects {
		p := apiResourceOf(objectRefOf(o))
		b.addVerbs("to manage the objects in the overlay", false, p.group, p.resource, p.namespace, p.name, verbs(p)...)
	}
}

// addPermissionsGrantedByRole adds the permissions that a Role in the overlay grants, because creating a Role requires holding them
// (kubernetes.io, "Privilege escalation prevention"). For dry runs it omits Secrets and ServiceAccount tokens, which plan-only users
// should not have.
func (b *requirementsBuilder) addPermissionsGrantedByRole(object map[string]any, applies bool) {
	ref := objectRefOf(object)
	if !strings.HasPrefix(ref.APIVersion, rbacGroup+"/") || ref.Kind != "Role" && ref.Kind != "ClusterRole" {
		return
	}
	reason := "to apply " + ref.Kind + " " + ref.Name + " from the overlay: RBAC only lets you grant permissions that you hold yourself"
	rules, _ := object["rules"].([]any)
	for _, r := range rules {
		rule, _ := r.(map[string]any)
		for _, group := range toStringSlice(rule["apiGroups"]) {
			for _, resource := range toStringSlice(rule["resources"]) {
				if !applies && b.isWithheldFromPlans(ref, group, resource) {
					continue
				}
				for _, name := range resourceNamesOrAny(toStringSlice(rule["resourceNames"])) {
					b.addVerbs(reason, false, group, resource, ref.Namespace, name, toStringSlice(rule["verbs"])...)
				}
			}
		}
	}
}

func resourceNamesOrAny(names []string) []string {
	if len(names) == 0 {
		return []string{""}
	}
	return names
}

func toStringSlice(list any) []string {
	var out []string
	entries, _ := list.([]any)
	for _, e := range entries {
		if text, ok := e.(string); ok {
			out = append(out, text)
		}
	}
	return out
}

func (b *requirementsBuilder) mayPrune(p apiResource) bool {
	return !isNeverPruned(p.kind) || p.kind == "StatefulSet" && p.name == b.cluster.ReadPool
}

func isNeverPruned(kind string) bool {
	return slices.Contains([]string{"StatefulSet", "Namespace", "PersistentVolumeClaim", "PersistentVolume"}, kind)
}

// sortedRequirements returns each permission once, with its first reason. A permission is optional only if all its uses are.
func (b *requirementsBuilder) sortedRequirements() []Requirement {
	slices.SortStableFunc(b.list, func(x, y Requirement) int { return x.Compare(y.Permission) })
	var out []Requirement
	for _, n := range b.list {
		if last := len(out) - 1; last >= 0 && out[last].Permission == n.Permission {
			out[last].Optional = out[last].Optional && n.Optional
			continue
		}
		out = append(out, n)
	}
	return out
}
