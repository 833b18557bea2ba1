package access

import (
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// API groups.
const (
	core         = ""
	apps         = "apps"
	batch        = "batch"
	networking   = "networking.k8s.io"
	coordination = "coordination.k8s.io"
	discovery    = "discovery.k8s.io"
	policy       = "policy"
	rbac         = "rbac.authorization.k8s.io"
)

// Objects that regions/kube/observed_cluster_info.go reads in every cluster.
const (
	systemNamespace = "kube-system"
	sandboxMark     = "quorate-sandbox"
)

// needs collects the requirements of one cluster.
type needs struct {
	site Site
	list []Need
}

func (b *needs) add(why string, optional bool, group, resource, namespace, name string, verbs ...string) {
	for _, verb := range verbs {
		right := regions.Right{Verb: verb, Group: group, Resource: resource, Namespace: namespace, Name: name}
		b.list = append(b.list, Need{Right: right, Why: why, Optional: optional})
	}
}

// here adds required permissions in the deployment's namespace.
func (b *needs) here(why, group, resource, name string, verbs ...string) {
	b.add(why, false, group, resource, b.site.Namespace, name, verbs...)
}

func (b *needs) identify() {
	b.add("to read the cluster's UID and detect a wrong context", false, core, "namespaces", "", systemNamespace, "get")
	b.add("to check whether the cluster is a sandbox", true, core, "configmaps", "", sandboxMark, "get")
	b.add("to read the nodes' availability zones; without this permission quorate relies on the zones in the topology", true, core,
		"nodes", "", "", "list")
	b.here("to check whether the namespace exists", core, "namespaces", b.site.Namespace, "get")
}

// state adds the permissions to observe the deployment (regions/kube/observed_state.go).
func (b *needs) state() {
	record := regions.RecordName(b.site.Deployment)
	b.add("to search all namespaces for the state ConfigMaps of conflicting quorate installations; required only for the first "+
		"installation (RBAC cannot restrict list by label)",
		b.site.Recorded, core, "configmaps", "", "", "list")
	b.here("to read the status of the replicas", apps, "statefulsets", "", "list")
	b.here("to read the status of the replicas", apps, "controllerrevisions", "", "list")
	b.here("to read the status of the replicas", core, "pods", "", "list")
	b.here("to read the status of the replicas", core, "persistentvolumeclaims", "", "list")
	b.add("to read the reclaim policy of PVs", true, core, "persistentvolumes", "", "", "get")
	b.add("to report why a pod was not created", true, core, "events", b.site.Namespace, "", "list")
	b.here("to read the state ConfigMap", core, "configmaps", record, "get")
	b.here("to see which run holds the deployment lock", coordination, "leases", record, "get")
	b.memberList("get")
	if b.site.Secure {
		b.here("to read the replicas' public certificates (no private keys)", core, "configmaps",
			regions.CertificatesName(b.site.Deployment), "get")
	}
	if b.site.Inside {
		nameServer := regions.NameServerName(b.site.Deployment)
		b.here("to read the status of the in-cluster DNS server", core, "serviceaccounts", nameServer, "get")
		b.here("to read the status of the in-cluster DNS server", apps, "deployments", nameServer, "get")
		b.add("to list the ServiceAccounts that other clusters' DNS servers use in this cluster", true, core, "serviceaccounts",
			b.site.Namespace, "", "list")
		b.add("to check which DNS server credentials are due for renewal, without reading the Secret", true, core, "configmaps",
			b.site.Namespace,
			regions.CredentialsName(b.site.Deployment), "get")
	}
}

// volumes adds the permission to find the nodes that can mount a replica's PV (regions/kube/pod_scheduling.go).
func (b *needs) volumes() {
	b.add("to find the nodes that can mount a replica's PV when the replica's node is unschedulable; without this permission quorate "+
		"assumes that every node in the same availability zone can mount the PV", true,
		core, "persistentvolumes", "", "", "get")
}

func (b *needs) slices() {
	b.here("to watch the pod IP addresses for the DNS records", discovery, "endpointslices", "", "list", "watch")
}

// clusterDNS adds the permissions to edit the cluster DNS configuration (regions/kube/dns_configmap.go).
func (b *needs) clusterDNS() {
	why := "to write the stub domain entry into the cluster DNS configuration"
	for _, name := range []string{"coredns", "coredns-custom", "kube-dns"} {
		b.add(why, false, core, "configmaps", systemNamespace, name, "get", "update")
	}
	for _, name := range nodeCaches() {
		b.add("to write the stub domain entry into NodeLocal DNSCache, if it is installed", true, core, "configmaps", systemNamespace,
			name, "get",
			"update")
	}
	b.add("to create ConfigMap coredns-custom or kube-dns if it does not exist (RBAC cannot restrict create by name)", true, core,
		"configmaps",
		systemNamespace, "", "create")
	b.add("to read the cluster DNS address and avoid a forwarding loop", false, core, "services", systemNamespace,
		"kube-dns", "get")
}

func nodeCaches() []string { return []string{"node-local-dns", "nodelocaldns"} }

func (b *needs) whichDNS() {
	for _, name := range append([]string{"coredns", "coredns-custom", "kube-dns"}, nodeCaches()...) {
		b.add("to detect which cluster DNS the pods use", true, core, "configmaps", systemNamespace, name, "get")
	}
}

func (b *needs) election() {
	const why = "for leader election among `quorate dns sync` processes (only in the cluster named by --lease-cluster)"
	b.here(why+" (RBAC cannot restrict create by name)", coordination, "leases", "", "create")
	b.here(why, coordination, "leases", regions.WriterName(b.site.Deployment), "get", "update")
}

// look adds the permissions to resolve names inside replicas, and to query the in-cluster DNS servers.
func (b *needs) look() {
	b.here("to run DNS lookups inside a replica (WebSocket needs \"get\" and SPDY needs \"create\"; Kubernetes 1.35 and later require "+
		"both)", core, "pods/exec", "",
		"get", "create")
	if b.site.Inside {
		b.here("to query the in-cluster DNS server", core, "pods/portforward", "", "get", "create")
	}
}

// clusterResources adds the permissions to read the cluster's capacity and limits (regions/kube/cluster_resources.go).
func (b *needs) clusterResources() {
	b.add("to check the StorageClasses", true, "storage.k8s.io", "storageclasses", "", "", "list")
	b.add("to calculate the free capacity of the nodes", true, core, "pods", "", "", "list")
	b.add("to check the ResourceQuotas", true, core, "resourcequotas", b.site.Namespace, "", "list")
	b.add("to check the LimitRanges", true, core, "limitranges", b.site.Namespace, "", "list")
	if b.site.Inside {
		const why = "to check that the in-cluster DNS server's cluster IP is available"
		b.add(why, true, core, "services", "", "", "list")
		b.add(why, true, "networking.k8s.io", "servicecidrs", "", "", "list")
	}
	b.add("to check whether the Cluster Autoscaler can add nodes", true, core, "configmaps", systemNamespace,
		"cluster-autoscaler-status", "get")
}

// probe adds the permissions to run network checks in a short-lived pod or a replica (regions/kube/network_probe.go).
func (b *needs) probe() {
	b.here("to create and delete the network check Job", batch, "jobs", "", "create", "delete")
	b.here("to run the network check inside a pod (WebSocket needs \"get\" and SPDY needs \"create\"; Kubernetes 1.35 and later require "+
		"both)", core, "pods/exec", "",
		"get", "create")
}

func (b *needs) read() {
	b.state()
	b.volumes()
	if b.site.Serves {
		b.slices()
	}
	b.objects(func(place) []string { return []string{"get"} })
}

// write adds the permissions for server-side apply. A PATCH that creates an object is authorized a second time, as a create with the
// object's name.
func (b *needs) write(removes bool) {
	shows := "the namespace admits the pods"
	if b.site.AsksZoneCopy {
		shows += " and that the API server copies zone labels to them"
	}
	b.add("to check with a dry run that "+shows+"; without this permission the check is skipped", true, core, "pods", b.site.Namespace,
		"", "create")
	b.objects(func(p place) []string {
		switch {
		case p.kind == "Namespace" && !b.site.CreatesNamespace:
			return []string{"patch"}
		case removes && !kept(p.kind):
			return []string{"create", "patch", "delete"}
		}
		return []string{"create", "patch"}
	})
	for _, o := range b.site.Objects {
		b.granted(o, removes)
	}
	if !removes {
		return
	}
	for _, ref := range b.site.Owned {
		if p := placeOf(ref); !kept(p.kind) {
			b.add("to delete an object that is no longer in the overlay", false, p.group, p.resource, p.namespace, ref.Name, "get",
				"delete")
		}
	}
}

func (b *needs) objects(verbs func(place) []string) {
	for _, o := range b.site.Objects {
		p := placeOf(refOf(o))
		b.add("to manage the objects in the overlay", false, p.group, p.resource, p.namespace, p.name, verbs(p)...)
	}
}

// granted adds the permissions that a Role in the overlay grants, because creating a Role requires holding them (kubernetes.io,
// "Privilege escalation prevention"). For dry runs it omits Secrets and ServiceAccount tokens, which plan-only users should not have.
func (b *needs) granted(object map[string]any, makes bool) {
	ref := refOf(object)
	if !strings.HasPrefix(ref.APIVersion, rbac+"/") || ref.Kind != "Role" && ref.Kind != "ClusterRole" {
		return
	}
	why := "to apply " + ref.Kind + " " + ref.Name + " from the overlay: RBAC only lets you grant permissions that you hold yourself"
	rules, _ := object["rules"].([]any)
	for _, r := range rules {
		rule, _ := r.(map[string]any)
		for _, group := range texts(rule["apiGroups"]) {
			for _, resource := range texts(rule["resources"]) {
				if !makes && group == core && (resource == "secrets" || resource == "serviceaccounts/token") {
					continue
				}
				for _, name := range namesOrAny(texts(rule["resourceNames"])) {
					b.add(why, false, group, resource, ref.Namespace, name, texts(rule["verbs"])...)
				}
			}
		}
	}
}

func namesOrAny(names []string) []string {
	if len(names) == 0 {
		return []string{""}
	}
	return names
}

func texts(list any) []string {
	var out []string
	entries, _ := list.([]any)
	for _, e := range entries {
		if text, ok := e.(string); ok {
			out = append(out, text)
		}
	}
	return out
}

func kept(kind string) bool {
	return slices.Contains([]string{"StatefulSet", "Namespace", "PersistentVolumeClaim", "PersistentVolume"}, kind)
}

// sorted returns each permission once, with its first reason. A permission is optional only if all its uses are.
func (b *needs) sorted() []Need {
	slices.SortStableFunc(b.list, func(x, y Need) int { return x.Compare(y.Right) })
	var out []Need
	for _, n := range b.list {
		if last := len(out) - 1; last >= 0 && out[last].Right == n.Right {
			out[last].Optional = out[last].Optional && n.Optional
			continue
		}
		out = append(out, n)
	}
	return out
}
