package access

import (
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/schedules"
)

func (b *requirementsBuilder) addScheduleReads() {
	if len(b.cluster.Tasks) == 0 {
		return
	}
	for _, r := range [][2]string{
		{coreGroup, "configmaps"}, {coreGroup, "serviceaccounts"}, {batchGroup, "cronjobs"}, {appsGroup, "deployments"},
	} {
		b.addVerbs("to read the status of the schedules", true, r[0], r[1], schedules.Namespace(b.cluster.Deployment), "", "list")
	}
}

// addScheduleTokens adds what the overlay's Roles do not imply. Those already let a token renew itself, and the renewal store it.
func (b *requirementsBuilder) addScheduleTokens() {
	for _, task := range b.cluster.Tasks {
		b.addVerbs("to store the tokens of a schedule", false, coreGroup, "secrets", schedules.Namespace(b.cluster.Deployment),
			schedules.ObjectName(task), "get", "create", "patch")
	}
}

// addScheduleNamespaceDeletion lets a destroy delete the namespaces of the schedules.
func (b *requirementsBuilder) addScheduleNamespaceDeletion() {
	const reason = "to delete a namespace of the schedules; without this permission the namespace is kept"
	for _, ref := range append(lists.Map(b.cluster.Objects, objectRefOf), b.cluster.Owned...) {
		if schedules.IsNamespace(b.cluster.Deployment, ref) {
			b.addVerbs(reason, true, coreGroup, "namespaces", ref.Name, ref.Name, "get", "delete")
			b.addVerbs(reason, true, "*", "*", ref.Name, "", "list")
		}
	}
}

func (b *requirementsBuilder) needsAdministrator(p apiResource) bool {
	return schedules.NeedsAdministrator(b.cluster.Deployment, regions.ObjectRef{Kind: p.kind, Namespace: p.namespace, Name: p.name})
}

// AdministratorManifest returns the output of the mode Schedules.
func AdministratorManifest(s TargetCluster) string {
	return strings.Join(lists.Map(administratorObjects(s), func(o map[string]any) string {
		text, _ := yaml.Marshal(o) // it was decoded from YAML
		return string(text)
	}), "---\n")
}

func administratorObjects(s TargetCluster) []map[string]any {
	return lists.Filter(s.Objects, func(o map[string]any) bool {
		return schedules.IsNamespace(s.Deployment, objectRefOf(o)) || schedules.NeedsAdministrator(s.Deployment, objectRefOf(o))
	})
}

// AdministratorRequirements returns what it takes to write those of the changed objects that the mode Apply may not.
func AdministratorRequirements(s TargetCluster, changed []regions.ObjectRef) []Requirement {
	b := &requirementsBuilder{cluster: s}
	for _, o := range administratorObjects(s) {
		ref := objectRefOf(o)
		if p := apiResourceOf(ref); slices.Contains(changed, ref) && b.needsAdministrator(p) {
			b.addVerbs("to install the schedules", false, p.group, p.resource, "", p.name, "create", "patch")
			b.addPermissionsGrantedByRole(o, true)
		}
	}
	return b.sortedRequirements()
}
