package adopt

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"quorate.dev/quorate/internal/manifest"
	"quorate.dev/quorate/regions"
)

// New clusters use the base that was exported from the source clusters. This file finds what is missing from it or not portable.

func (w *way) checkOld() {
	for _, c := range w.clusters[:w.old] {
		set := c.sets[0]
		w.checkNeeded(c, referencesOf(c.sets))
		w.checkVolumes(c, set)
		w.checkServices(c)
		w.noteSourceBudgets(c)
		if slices.ContainsFunc(items(w.container(c), "env"), func(e map[string]any) bool { return text(e, "name") == "QUORATE_POD" }) {
			w.refuse(c.Name, "StatefulSet %s already uses quorate's cross-cluster DNS names, so it does not need to be adopted again. "+
				"Add the new clusters to its existing topology, then run `quorate apply`", w.set)
		}
		if ordered(set) && c.sizes[w.set] > 1 {
			w.note("%s keeps podManagementPolicy: OrderedReady, because the field is immutable. After an outage, each replica in this "+
				"cluster starts only when the previous replica is ready. The new clusters use Parallel", c.Name)
		}
	}
	if !sameEverywhere(w.clusters[:w.old]) {
		w.note("the new clusters get the same settings as cluster %s. The per-cluster patches in base/clusters do not apply to the new "+
			"clusters. To change a setting in a new cluster, add a patch in %s", w.clusters[0].Name, SpreadFile)
	}
	if w.db.certificates != "" {
		w.note("the replicas' certificates must include the new cross-cluster DNS names. Before applying, verify with: quorate certs "+
			"check -f %s", SpreadFile)
	}
}

func ordered(set map[string]any) bool { return text(set, "spec", "podManagementPolicy") != "Parallel" }

// sameEverywhere reports whether the base needs no per-cluster components.
func sameEverywhere(clusters []collected) bool {
	files, _ := base(clusters) // it already succeeded once
	for name := range files {
		if strings.HasPrefix(name, "base/clusters/") {
			return false
		}
	}
	return true
}

// checkNeeded reports objects that the pods need and that the new clusters would lack.
func (w *way) checkNeeded(c collected, needed references) {
	for _, of := range []struct {
		kind  string
		names []string
	}{{"Service", needed.services}, {"ConfigMap", needed.configMaps}, {"ServiceAccount", needed.accounts}} {
		for _, name := range of.names {
			live := named(c.Objects, of.kind, name)
			switch lacks := func(other collected) bool { return named(other.objects, of.kind, name) == nil }; {
			case len(owners(live)) > 0:
				w.refuse(c.Name, "%s %s is still owned by %s, so quorate would not create it in the new clusters. Stop the owner from "+
					"managing this %s. Then remove the owner reference: kubectl --context %s -n %s patch %s %s --type merge -p "+
					"'{\"metadata\":{\"ownerReferences\":null}}'", of.kind, name, strings.Join(owners(live), ", "), of.kind, c.Context,
					c.Namespace, strings.ToLower(of.kind), name)
			case of.kind == "Service" && !c.selects(fields(live, "spec", "selector")):
				w.refuse(c.Name, "the governing Service %s is missing or does not select the pods. quorate builds DNS records from this "+
					"Service's endpoints. Create a headless Service with that name and the StatefulSet's selector", name)
			case slices.ContainsFunc(w.clusters[:w.old], lacks) && name != "kube-root-ca.crt":
				w.note("%s %s will not be created in the new clusters, because it is not in the shared kustomize base. To create it "+
					"there, list a kustomize component for each new cluster in %s", of.kind, name, SpreadFile)
			}
		}
	}
}

// checkVolumes refuses data that a restart would lose, and notes PVCs that exist only in the source cluster.
func (w *way) checkVolumes(c collected, set map[string]any) {
	claims, lasting := items(set, "spec", "volumeClaimTemplates"), false
	for _, v := range items(set, "spec", "template", "spec", "volumes") {
		claim := text(v, "persistentVolumeClaim", "claimName")
		lasting = lasting || claim != "" || v["hostPath"] != nil
		if claim != "" && !slices.ContainsFunc(claims, func(t map[string]any) bool { return nameOf(t) == text(v, "name") }) {
			w.note("the pods mount PVC %s, which does not come from a volumeClaimTemplate. Before applying, create a PVC with that name "+
				"in each new cluster", claim)
		}
	}
	if !lasting && len(claims) == 0 {
		w.refuse(c.Name, "StatefulSet %s has no persistent volume, so each replica would lose its data on restart. Restore a backup "+
			"into a new database that uses PVCs (Kubernetes cannot add volumeClaimTemplates to an existing StatefulSet)", w.set)
		return
	}
	if w.skipDataVolumeChecks {
		return
	}
	adopted := &regions.Topology{Spec: regions.Spec{Profile: w.db.profile, Container: text(w.container(c), "name")}}
	for _, f := range manifest.NewWorkload(adopted, regions.Cluster{Namespace: c.Namespace}, set, c.Objects).DataNotOnPVC() {
		w.refuse(c.Name, "%s. Adding regions restarts every replica, so move the data to a PVC first. If you are sure that the data "+
			"survives a restart, re-run with %s", f, manifest.SkipDataChecksFlag)
	}
}

// checkServices notes load balancers, fixed IPs and external DNS names. Allocated IPs and ports are not in the base.
func (w *way) checkServices(c collected) {
	for _, s := range ofKind(c.objects, "Service") {
		var own []string
		if text(s, "spec", "type") == "LoadBalancer" {
			own = append(own, "a load balancer")
		}
		for _, field := range []string{"loadBalancerIP", "externalIPs"} {
			if at(s, "spec", field) != nil {
				own = append(own, "the same "+field)
			}
		}
		if name := text(s, "metadata", "annotations", "external-dns.alpha.kubernetes.io/hostname"); name != "" {
			own = append(own, "the external-dns hostname "+name)
		}
		if len(own) > 0 {
			w.note("Service %s has %s, and its copy in each new cluster would too. If that is not intended, patch the Service in %s",
				nameOf(s), strings.Join(own, " and "), SpreadFile)
		}
	}
}

// checkNew checks the new clusters and adds the patches that they need.
func (w *way) checkNew() {
	first := w.clusters[0]
	set, inBase := first.sets[0], named(w.baseObjects("StatefulSet"), "StatefulSet", w.set)
	w.noteDependencies(inBase)
	for i := w.old; i < len(w.clusters); i++ {
		c := &w.clusters[i]
		if named(c.Objects, "StatefulSet", w.set) != nil {
			w.refuse(c.Name, "StatefulSet %s already exists in namespace %s. If it belongs to this database, pass the cluster with "+
				"--cluster instead of --into. Otherwise, choose another namespace with --namespace %s=…", w.set, c.Namespace, c.Name)
		}
		if secrets := referencesOf(first.sets).secrets; len(secrets) > 0 {
			w.note("%s: the pods need Secrets (%s) in namespace %s. Create these Secrets before applying, because quorate does not copy "+
				"them", c.Name, strings.Join(secrets, ", "), c.Namespace)
		}
		if ordered(set) {
			c.patch("Start replicas in parallel. This field is immutable.", set,
				"/spec/podManagementPolicy", "Parallel")
		}
		w.bindAccounts(c)
		w.adaptClaims(c, inBase)
		w.adaptScheduling(c, inBase)
		w.adaptBudgets(c)
		w.checkNodes(c, set)
	}
}

// checkRegions compares the specified regions with the nodes' region labels. The names may differ, but two clusters in one region must
// not count as two regions.
func (w *way) checkRegions() {
	first := map[string]collected{} // by node region
	for _, c := range w.clusters {
		if len(c.Offers.Nodes) == 0 {
			continue
		}
		is := c.Offers.Nodes[0].Labels[corev1.LabelTopologyRegion]
		switch other, known := first[is]; {
		case is == "":
		case known && other.Region != c.Region:
			w.refuse(c.Name, "this cluster's nodes are in the same region (%s) as the nodes of %s, so a regional outage affects both "+
				"clusters. Assign both clusters to the same region", is, other.Name)
		case !known && is != c.Region:
			w.note("%s: its nodes are labelled with region %s, but you specified region %s", c.Name, regions.InLine(is), c.Region)
			fallthrough
		case !known:
			first[is] = c
		}
	}
}

// patch sets one field of a base object in this cluster.
func (f *collected) patch(why string, object map[string]any, path, value string) {
	f.addPatch(why, object, jsonOp("add", path, value))
}

// bindAccounts points RoleBinding subjects to the new cluster's namespace, because kustomize keeps an explicit subject namespace.
func (w *way) bindAccounts(c *collected) {
	first := w.clusters[0]
	for _, binding := range ofKind(first.objects, "RoleBinding") {
		lacks := func(other collected) bool { return named(other.objects, "RoleBinding", nameOf(binding)) == nil }
		if c.Namespace == first.Namespace || slices.ContainsFunc(w.clusters[:w.old], lacks) {
			continue
		}
		for i, subject := range items(binding, "subjects") {
			if text(subject, "namespace") == first.Namespace {
				c.patch("Bind the ServiceAccount in this cluster's namespace.", binding, fmt.Sprintf("/subjects/%d/namespace", i),
					c.Namespace)
			}
		}
	}
}

// checkNodes adds a note if no node of the cluster matches the pods' node selector and affinity.
func (w *way) checkNodes(c *collected, set map[string]any) {
	pods, _ := podsOf(w.clusters[0], set) // detection already parsed it
	wanted := nodeaffinity.NewRequiredNodeAffinity(pods.Spec.NodeSelector, pods.Spec.Affinity)
	if len(c.Offers.Nodes) > 0 && !slices.ContainsFunc(c.Offers.Nodes, func(n regions.NodeRoom) bool {
		fits, err := wanted.Match(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: n.Name, Labels: n.Labels}})
		return fits && err == nil
	}) {
		w.note("no node in %s matches the pods' nodeSelector and nodeAffinity. Label the nodes, or override these fields with a patch "+
			"in %s", c.Name, SpreadFile)
	}
}
