package adopt

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/regions"
)

// clusterInventory holds the database's objects in one cluster.
type clusterInventory struct {
	Cluster
	statefulSets []map[string]any // live objects
	objects      []map[string]any // the manifests to write, including the StatefulSets
	notes        []string
	// domainGuessed is true if the cluster domain is an assumed default.
	domainGuessed bool
	// replicaCounts is keyed by StatefulSet. patches holds the lines of the cluster's patches in the topology.
	replicaCounts map[string]int
	patches       []string
}

// collectInventory finds the StatefulSets, the Services and PodDisruptionBudgets that select their pods, the ConfigMaps and
// ServiceAccounts that they reference, and those accounts' Roles.
func collectInventory(c Cluster, names []string) clusterInventory {
	f := clusterInventory{Cluster: c, replicaCounts: map[string]int{}}
	for _, sts := range filterByKind(c.Objects, "StatefulSet") {
		if slices.Contains(names, objectName(sts)) {
			f.statefulSets, f.replicaCounts[objectName(sts)] = append(f.statefulSets, sts), nestedInt(sts, 1, "spec", "replicas")
		}
	}
	slices.SortFunc(f.statefulSets, func(a, b map[string]any) int { return strings.Compare(objectName(a), objectName(b)) })
	f.inferClusterDomain()
	needed := collectPodReferences(f.statefulSets)
	roles := f.boundRoles(needed.serviceAccounts)
	for _, o := range c.Objects {
		if f.belongsToDatabase(o, needed, roles) {
			f.objects = append(f.objects, exportManifest(o))
		}
	}
	slices.SortFunc(f.objects, func(a, b map[string]any) int { return strings.Compare(objectKey(a), objectKey(b)) })
	f.addAdoptionNotes(needed)
	f.notes = append(f.notes, f.certRotatorNotes()...)
	return f
}

func (f *clusterInventory) belongsToDatabase(o map[string]any, needed podReferences, roles []string) bool {
	name := objectName(o)
	if nestedString(o, "kind") != "StatefulSet" && len(describeOwners(o)) > 0 {
		return false // its controller recreates it
	}
	switch nestedString(o, "kind") {
	case "StatefulSet":
		return slices.ContainsFunc(f.statefulSets, func(s map[string]any) bool { return objectName(s) == name })
	case "Service":
		return slices.Contains(needed.services, name) || f.matchesServiceSelector(nestedMap(o, "spec", "selector"))
	case "PodDisruptionBudget":
		return f.matchesLabelSelector(nestedMap(o, "spec", "selector"))
	case "ConfigMap":
		return slices.Contains(needed.configMaps, name)
	case "ServiceAccount":
		return slices.Contains(needed.serviceAccounts, name)
	case "Role":
		return slices.Contains(roles, name)
	case "RoleBinding":
		return f.bindsServiceAccount(o, needed.serviceAccounts)
	}
	return false
}

// matchesServiceSelector reports whether an equality selector matches the pods of any StatefulSet.
func (f *clusterInventory) matchesServiceSelector(selector map[string]any) bool {
	return len(selector) > 0 && f.anyPodLabelsMatch(func(have map[string]any) bool {
		for key, want := range selector {
			if have[key] != want {
				return false
			}
		}
		return true
	})
}

// matchesLabelSelector also supports expressions. It rejects an empty selector, which is not specific to the database.
func (f *clusterInventory) matchesLabelSelector(selector map[string]any) bool {
	var parsed metav1.LabelSelector
	if len(selector) == 0 || runtime.DefaultUnstructuredConverter.FromUnstructured(selector, &parsed) != nil {
		return false
	}
	matches, err := metav1.LabelSelectorAsSelector(&parsed)
	return err == nil && !matches.Empty() && f.anyPodLabelsMatch(func(have map[string]any) bool {
		labelSet := labels.Set{}
		for key, value := range have {
			labelSet[key], _ = value.(string)
		}
		return matches.Matches(labelSet)
	})
}

func (f *clusterInventory) anyPodLabelsMatch(matches func(labels map[string]any) bool) bool {
	return slices.ContainsFunc(f.statefulSets, func(s map[string]any) bool {
		return matches(nestedMap(s, "spec", "template", "metadata",
			"labels"))
	})
}

func (f *clusterInventory) bindsServiceAccount(binding map[string]any, accounts []string) bool {
	return slices.ContainsFunc(nestedObjects(binding, "subjects"), func(s map[string]any) bool {
		namespace := nestedString(s, "namespace")
		return nestedString(s, "kind") == "ServiceAccount" && slices.Contains(accounts, nestedString(s, "name")) &&
			(namespace == "" || namespace == f.Namespace)
	})
}

func (f *clusterInventory) boundRoles(accounts []string) []string {
	var out []string
	for _, b := range filterByKind(f.Objects, "RoleBinding") {
		if f.bindsServiceAccount(b, accounts) && nestedString(b, "roleRef", "kind") == "Role" {
			out = append(out, nestedString(b, "roleRef", "name"))
		}
	}
	return out
}

// addAdoptionNotes warns about unmanaged Secrets, other managers, plaintext passwords, unready replicas and autoscalers.
func (f *clusterInventory) addAdoptionNotes(needed podReferences) {
	add := func(format string, args ...any) {
		f.notes = append(f.notes, fmt.Sprintf(format, args...))
	}
	if len(needed.secrets) > 0 {
		add("the pods use Secrets (%s). Keep managing these Secrets yourself: quorate does not read or copy them",
			strings.Join(needed.secrets, ", "))
	}
	for _, sts := range f.statefulSets {
		if manager := regions.GitOpsToolFromMetadata(nestedMap(sts, "metadata", "labels"), nestedMap(sts, "metadata",
			"annotations")); manager != "" {
			add("StatefulSet %s is managed by %s, which may revert quorate's changes. Before you change anything with quorate, stop %s "+
				"from managing the StatefulSet. Deleting its Application, Kustomization or HelmRelease can delete the database: "+
				"follow the steps of `quorate explain guides/gitops#detach-the-controller`", objectName(sts), manager, manager)
		}
		if release := nestedString(sts, "metadata", "annotations", "meta.helm.sh/release-name"); release != "" {
			add("StatefulSet %s belongs to Helm release %s: do not upgrade or uninstall this release after adoption", objectName(sts),
				release)
		}
		if names := plaintextPasswordEnvVars(sts); len(names) > 0 {
			add("StatefulSet %s appears to contain plaintext passwords (%s), which are copied into the base directory. Restrict access "+
				"to that directory, or move the passwords into a Secret first", objectName(sts), strings.Join(names, ", "))
		}
		want, ready := nestedInt(sts, 1, "spec", "replicas"), nestedInt(sts, 0, "status", "readyReplicas")
		if ready < want {
			add("only %d of %d replicas of StatefulSet %s are ready. quorate counts unready replicas as unavailable. A rolling update "+
				"repairs the unready replicas first", ready, want, objectName(sts))
		}
		for _, h := range filterByKind(f.Objects, "HorizontalPodAutoscaler") {
			if regions.IsKind(nestedMap(h, "spec", "scaleTargetRef"), "StatefulSet") &&
				nestedString(h, "spec", "scaleTargetRef", "name") == objectName(sts) {
				add("HorizontalPodAutoscaler %s scales StatefulSet %s and could remove replicas without checking the quorum. Delete the "+
					"autoscaler before you change anything with quorate", objectName(h), objectName(sts))
			}
		}
	}
}

func objectKey(object map[string]any) string {
	return nestedString(object, "kind") + "/" + objectName(object)
}
