package adopt

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/regions"
)

// New clusters use the base that was exported from the source clusters. This file finds what is missing from it or not portable.

func (w *regionExpansion) checkSourceClusters() {
	for _, c := range w.clusters[:w.sourceCount] {
		sts := c.statefulSets[0]
		w.checkReferencedObjects(c, collectPodReferences(c.statefulSets))
		w.checkDataVolumes(c, sts)
		w.noteClusterSpecificServices(c)
		w.noteBlockingSourcePDBs(c)
		if slices.ContainsFunc(nestedObjects(w.databaseContainer(c), "env"), func(e map[string]any) bool {
			return nestedString(e,
				"name") == "QUORATE_POD"
		}) {
			w.addRefusal(c.Name, "StatefulSet %s already uses quorate's cross-cluster DNS names, so it does not need to be adopted again. "+
				"Add the new clusters to its existing topology, then run `quorate apply`", w.stsName)
		}
		if usesOrderedReady(sts) && c.replicaCounts[w.stsName] > 1 {
			w.addNote("%s keeps podManagementPolicy: OrderedReady, because the field is immutable. After an outage, each replica in this "+
				"cluster starts only when the previous replica is ready. The new clusters use Parallel", c.Name)
		}
	}
	if !haveIdenticalManifests(w.clusters[:w.sourceCount]) {
		w.addNote("the new clusters get the same settings as cluster %s. The per-cluster patches in base/clusters do not apply to the new "+
			"clusters. To change a setting in a new cluster, add a patch in %s", w.clusters[0].Name, RegionExpansionFile)
	}
	if w.db.certDir != "" {
		w.addNote("the replicas' certificates must include the new cross-cluster DNS names. Before applying, verify with: quorate certs "+
			"check -f %s", RegionExpansionFile)
	}
}

func usesOrderedReady(sts map[string]any) bool {
	return nestedString(sts, "spec", "podManagementPolicy") != "Parallel"
}

// haveIdenticalManifests reports whether the base needs no per-cluster components.
func haveIdenticalManifests(clusters []clusterInventory) bool {
	files, _ := generateBase(clusters) // it already succeeded once
	for name := range files {
		if strings.HasPrefix(name, "base/clusters/") {
			return false
		}
	}
	return true
}

// checkReferencedObjects reports objects that the pods need and that the new clusters would lack.
func (w *regionExpansion) checkReferencedObjects(c clusterInventory, needed podReferences) {
	for _, ref := range []struct {
		kind  string
		names []string
	}{{"Service", needed.services}, {"ConfigMap", needed.configMaps}, {"ServiceAccount", needed.serviceAccounts}} {
		for _, name := range ref.names {
			live := findObject(c.Objects, ref.kind, name)
			switch isMissingIn := func(other clusterInventory) bool { return findObject(other.objects, ref.kind, name) == nil }; {
			case len(describeOwners(live)) > 0:
				w.addRefusal(c.Name, "%s %s is still owned by %s, so quorate would not create it in the new clusters. Stop the owner from "+
					"managing this %s. Then remove the owner reference: kubectl --context %s -n %s patch %s %s --type merge -p "+
					"'{\"metadata\":{\"ownerReferences\":null}}'", ref.kind, name, strings.Join(describeOwners(live), ", "), ref.kind,
					c.Context,
					c.Namespace, strings.ToLower(ref.kind), name)
			case ref.kind == "Service" && !c.matchesServiceSelector(nestedMap(live, "spec", "selector")):
				w.addRefusal(c.Name, "the governing Service %s is missing or does not select the pods. quorate builds DNS records from "+
					"this "+
					"Service's endpoints. Create a headless Service with that name and the StatefulSet's selector", name)
			case slices.ContainsFunc(w.clusters[:w.sourceCount], isMissingIn) && name != "kube-root-ca.crt":
				w.addNote("%s %s will not be created in the new clusters, because it is not in the shared kustomize base. To create it "+
					"there, list a kustomize component for each new cluster in %s", ref.kind, name, RegionExpansionFile)
			}
		}
	}
}

// checkDataVolumes refuses data that a restart would lose, and notes PVCs that exist only in the source cluster.
func (w *regionExpansion) checkDataVolumes(c clusterInventory, sts map[string]any) {
	pvcs, persistent := nestedObjects(sts, "spec", "volumeClaimTemplates"), false
	for _, v := range nestedObjects(sts, "spec", "template", "spec", "volumes") {
		pvc := nestedString(v, "persistentVolumeClaim", "claimName")
		persistent = persistent || pvc != "" || v["hostPath"] != nil
		if pvc != "" && !slices.ContainsFunc(pvcs, func(t map[string]any) bool { return objectName(t) == nestedString(v, "name") }) {
			w.addNote("the pods mount PVC %s, which does not come from a volumeClaimTemplate. Before applying, create a PVC with that "+
				"name "+
				"in each new cluster", pvc)
		}
	}
	if !persistent && len(pvcs) == 0 {
		w.addRefusal(c.Name, "StatefulSet %s has no persistent volume, so each replica would lose its data on restart. Restore a backup "+
			"into a new database that uses PVCs (Kubernetes cannot add volumeClaimTemplates to an existing StatefulSet)", w.stsName)
		return
	}
	if w.skipDataVolumeChecks {
		return
	}
	adopted := &regions.Topology{Spec: regions.Spec{Profile: w.db.profile, Container: nestedString(w.databaseContainer(c), "name")}}
	for _, f := range manifest.NewWorkload(adopted, regions.Cluster{Namespace: c.Namespace}, sts, c.Objects).CheckDataOnPVC() {
		w.addRefusal(c.Name, "%s. Adding regions restarts every replica, so move the data to a PVC first. If you are sure that the data "+
			"survives a restart, re-run with %s", f, manifest.SkipDataChecksFlag)
	}
}

// noteClusterSpecificServices notes load balancers, fixed IPs and external DNS names. Allocated IPs and ports are not in the base.
func (w *regionExpansion) noteClusterSpecificServices(c clusterInventory) {
	for _, s := range filterByKind(c.objects, "Service") {
		var specifics []string
		if nestedString(s, "spec", "type") == "LoadBalancer" {
			specifics = append(specifics, "a load balancer")
		}
		for _, field := range []string{"loadBalancerIP", "externalIPs"} {
			if nestedField(s, "spec", field) != nil {
				specifics = append(specifics, "the same "+field)
			}
		}
		if name := nestedString(s, "metadata", "annotations", "external-dns.alpha.kubernetes.io/hostname"); name != "" {
			specifics = append(specifics, "the external-dns hostname "+name)
		}
		if len(specifics) > 0 {
			w.addNote("Service %s has %s, and its copy in each new cluster would too. If that is not intended, patch the Service in %s",
				objectName(s), strings.Join(specifics, " and "), RegionExpansionFile)
		}
	}
}

// prepareNewClusters checks the new clusters and adds the patches that they need.
func (w *regionExpansion) prepareNewClusters() {
	first := w.clusters[0]
	sts, inBase := first.statefulSets[0], findObject(w.sharedBaseObjects("StatefulSet"), "StatefulSet", w.stsName)
	w.noteEnvironmentDependencies(inBase)
	for i := w.sourceCount; i < len(w.clusters); i++ {
		c := &w.clusters[i]
		if findObject(c.Objects, "StatefulSet", w.stsName) != nil {
			w.addRefusal(c.Name, "StatefulSet %s already exists in namespace %s. If it belongs to this database, pass the cluster with "+
				"--cluster instead of --into. Otherwise, choose another namespace with --namespace %s=…", w.stsName, c.Namespace, c.Name)
		}
		if secrets := collectPodReferences(first.statefulSets).secrets; len(secrets) > 0 {
			w.addNote("%s: the pods need Secrets (%s) in namespace %s. Create these Secrets before applying, because quorate does not "+
				"copy "+
				"them", c.Name, strings.Join(secrets, ", "), c.Namespace)
		}
		if usesOrderedReady(sts) {
			c.addFieldPatch("Start replicas in parallel. This field is immutable.", sts,
				"/spec/podManagementPolicy", "Parallel")
		}
		w.patchRoleBindingNamespaces(c)
		w.adaptPVCTemplates(c, inBase)
		w.adaptScheduling(c, inBase)
		w.adaptPDBs(c)
		w.checkNodeAffinity(c, sts)
	}
}

// checkNodeRegions compares the specified regions with the nodes' region labels. The names may differ, but two clusters in one region must
// not count as two regions.
func (w *regionExpansion) checkNodeRegions() {
	first := map[string]clusterInventory{} // by node region
	for _, c := range w.clusters {
		if len(c.Resources.Nodes) == 0 {
			continue
		}
		nodeRegion := c.Resources.Nodes[0].Labels[corev1.LabelTopologyRegion]
		switch other, known := first[nodeRegion]; {
		case nodeRegion == "":
		case known && other.Region != c.Region:
			w.addRefusal(c.Name, "this cluster's nodes are in the same region (%s) as the nodes of %s, so a regional outage affects both "+
				"clusters. Specify the same @REGION for both clusters on the command line", nodeRegion, other.Name)
		case !known && nodeRegion != c.Region:
			w.addNote("%s: its nodes are labelled with region %s, but you specified region %s", c.Name, texts.SafeValue(nodeRegion),
				c.Region)
			fallthrough
		case !known:
			first[nodeRegion] = c
		}
	}
}

// addFieldPatch sets one field of a base object in this cluster.
func (f *clusterInventory) addFieldPatch(reason string, object map[string]any, path, value string) {
	f.addPatch(reason, object, formatJSONPatchOp("add", path, value))
}

// patchRoleBindingNamespaces points RoleBinding subjects to the new cluster's namespace, because kustomize keeps an explicit subject
// namespace.
func (w *regionExpansion) patchRoleBindingNamespaces(c *clusterInventory) {
	first := w.clusters[0]
	for _, binding := range filterByKind(first.objects, "RoleBinding") {
		isMissingIn := func(other clusterInventory) bool {
			return findObject(other.objects, "RoleBinding", objectName(binding)) == nil
		}
		if c.Namespace == first.Namespace || slices.ContainsFunc(w.clusters[:w.sourceCount], isMissingIn) {
			continue
		}
		for i, subject := range nestedObjects(binding, "subjects") {
			if nestedString(subject, "namespace") == first.Namespace {
				c.addFieldPatch("Bind the ServiceAccount in this cluster's namespace.", binding, fmt.Sprintf("/subjects/%d/namespace", i),
					c.Namespace)
			}
		}
	}
}

// checkNodeAffinity adds a note if no node of the cluster matches the pods' node selector and affinity.
func (w *regionExpansion) checkNodeAffinity(c *clusterInventory, sts map[string]any) {
	pods, _ := parsePodTemplate(w.clusters[0], sts) // detection already parsed it
	wanted := nodeaffinity.NewRequiredNodeAffinity(pods.Spec.NodeSelector, pods.Spec.Affinity)
	if len(c.Resources.Nodes) > 0 && !slices.ContainsFunc(c.Resources.Nodes, func(n regions.NodeHeadroom) bool {
		fits, err := wanted.Match(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: n.Name, Labels: n.Labels}})
		return fits && err == nil
	}) {
		w.addNote("no node in %s matches the pods' nodeSelector and nodeAffinity. Label the nodes, or override these fields with a patch "+
			"in %s", c.Name, RegionExpansionFile)
	}
}
