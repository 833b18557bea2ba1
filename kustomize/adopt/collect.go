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

// collected holds the database's objects in one cluster.
type collected struct {
	Cluster
	sets    []map[string]any // live objects
	objects []map[string]any // the manifests to write, including the StatefulSets
	notes   []string
	// domainGuessed is true if the cluster domain is an assumed default.
	domainGuessed bool
	// sizes is keyed by StatefulSet. patches holds the lines of the cluster's patches in the topology.
	sizes   map[string]int
	patches []string
}

// collect finds the StatefulSets, the Services and PodDisruptionBudgets that select their pods, the ConfigMaps and ServiceAccounts that
// they reference, and those accounts' Roles.
func collect(c Cluster, names []string) collected {
	f := collected{Cluster: c, sizes: map[string]int{}}
	for _, set := range ofKind(c.Objects, "StatefulSet") {
		if slices.Contains(names, nameOf(set)) {
			f.sets, f.sizes[nameOf(set)] = append(f.sets, set), number(set, 1, "spec", "replicas")
		}
	}
	slices.SortFunc(f.sets, func(a, b map[string]any) int { return strings.Compare(nameOf(a), nameOf(b)) })
	f.inferDomain()
	needed := referencesOf(f.sets)
	roles := f.roles(needed.accounts)
	for _, o := range c.Objects {
		if f.belongs(o, needed, roles) {
			f.objects = append(f.objects, manifestOf(o))
		}
	}
	slices.SortFunc(f.objects, func(a, b map[string]any) int { return strings.Compare(keyOf(a), keyOf(b)) })
	f.note(needed)
	f.notes = append(f.notes, f.rotatorNotes()...)
	return f
}

func (f *collected) belongs(o map[string]any, needed references, roles []string) bool {
	name := nameOf(o)
	if text(o, "kind") != "StatefulSet" && len(owners(o)) > 0 {
		return false // its controller recreates it
	}
	switch text(o, "kind") {
	case "StatefulSet":
		return slices.ContainsFunc(f.sets, func(s map[string]any) bool { return nameOf(s) == name })
	case "Service":
		return slices.Contains(needed.services, name) || f.selects(fields(o, "spec", "selector"))
	case "PodDisruptionBudget":
		return f.selectedBy(fields(o, "spec", "selector"))
	case "ConfigMap":
		return slices.Contains(needed.configMaps, name)
	case "ServiceAccount":
		return slices.Contains(needed.accounts, name)
	case "Role":
		return slices.Contains(roles, name)
	case "RoleBinding":
		return f.binds(o, needed.accounts)
	}
	return false
}

// selects reports whether an equality selector matches the pods of any StatefulSet.
func (f *collected) selects(selector map[string]any) bool {
	return len(selector) > 0 && f.anyTemplate(func(have map[string]any) bool {
		for key, want := range selector {
			if have[key] != want {
				return false
			}
		}
		return true
	})
}

// selectedBy also supports expressions. It rejects an empty selector, which is not specific to the database.
func (f *collected) selectedBy(selector map[string]any) bool {
	var parsed metav1.LabelSelector
	if len(selector) == 0 || runtime.DefaultUnstructuredConverter.FromUnstructured(selector, &parsed) != nil {
		return false
	}
	matches, err := metav1.LabelSelectorAsSelector(&parsed)
	return err == nil && !matches.Empty() && f.anyTemplate(func(have map[string]any) bool {
		set := labels.Set{}
		for key, value := range have {
			set[key], _ = value.(string)
		}
		return matches.Matches(set)
	})
}

func (f *collected) anyTemplate(fits func(labels map[string]any) bool) bool {
	return slices.ContainsFunc(f.sets, func(s map[string]any) bool { return fits(fields(s, "spec", "template", "metadata", "labels")) })
}

func (f *collected) binds(binding map[string]any, accounts []string) bool {
	return slices.ContainsFunc(items(binding, "subjects"), func(s map[string]any) bool {
		namespace := text(s, "namespace")
		return text(s, "kind") == "ServiceAccount" && slices.Contains(accounts, text(s, "name")) &&
			(namespace == "" || namespace == f.Namespace)
	})
}

func (f *collected) roles(accounts []string) []string {
	var out []string
	for _, b := range ofKind(f.Objects, "RoleBinding") {
		if f.binds(b, accounts) && text(b, "roleRef", "kind") == "Role" {
			out = append(out, text(b, "roleRef", "name"))
		}
	}
	return out
}

// note warns about unmanaged Secrets, other managers, plaintext passwords, unready replicas and autoscalers.
func (f *collected) note(needed references) {
	add := func(format string, args ...any) {
		f.notes = append(f.notes, fmt.Sprintf(format, args...))
	}
	if len(needed.secrets) > 0 {
		add("the pods use Secrets (%s). Keep managing these Secrets yourself: quorate does not read or copy them",
			strings.Join(needed.secrets, ", "))
	}
	for _, set := range f.sets {
		if by := regions.MarkedBy(fields(set, "metadata", "labels"), fields(set, "metadata", "annotations")); by != "" {
			add("StatefulSet %s is managed by %s, which may revert quorate's changes. Before you change anything with quorate, stop %s "+
				"from managing the StatefulSet. Do not delete the StatefulSet from the cluster", nameOf(set), by, by)
		}
		if release := text(set, "metadata", "annotations", "meta.helm.sh/release-name"); release != "" {
			add("StatefulSet %s belongs to Helm release %s: do not upgrade or uninstall this release after adoption", nameOf(set), release)
		}
		if names := passwords(set); len(names) > 0 {
			add("StatefulSet %s appears to contain plaintext passwords (%s), which are copied into the base directory. Restrict access "+
				"to that directory, or move the passwords into a Secret first", nameOf(set), strings.Join(names, ", "))
		}
		want, ready := number(set, 1, "spec", "replicas"), number(set, 0, "status", "readyReplicas")
		if ready < want {
			add("only %d of %d replicas of StatefulSet %s are ready. quorate counts unready replicas as unavailable. A rolling update "+
				"repairs the unready replicas first", ready, want, nameOf(set))
		}
		for _, h := range ofKind(f.Objects, "HorizontalPodAutoscaler") {
			if regions.IsKind(fields(h, "spec", "scaleTargetRef"), "StatefulSet") &&
				text(h, "spec", "scaleTargetRef", "name") == nameOf(set) {
				add("HorizontalPodAutoscaler %s scales StatefulSet %s and could remove replicas without checking the quorum. Delete the "+
					"autoscaler before you change anything with quorate", nameOf(h), nameOf(set))
			}
		}
	}
}

func keyOf(object map[string]any) string { return text(object, "kind") + "/" + nameOf(object) }
