package access

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// addBackup adds the permissions to take a snapshot through a helper pod, and to record it (cmd/internal/helperpod/backup.go).
func (b *requirementsBuilder) addBackup() {
	b.addSnapshotStateReads()
	b.addHelperPodAccess(b.cluster.Namespace, "get", "create", "delete")
	b.addNamespaced("to record the backup in the state ConfigMap", coreGroup, "configmaps",
		regions.StateConfigMapName(b.cluster.Deployment), "update")
	hasPolicy := slices.ContainsFunc(b.cluster.Objects, func(o map[string]any) bool { return objectRefOf(o).Kind == "NetworkPolicy" })
	b.addHelperNetworkPolicies(!hasPolicy)
}

func (b *requirementsBuilder) addHelperNetworkPolicies(optional bool) {
	b.addVerbs("to let the helper pod connect to a replica in a namespace with NetworkPolicies", optional, networkingGroup,
		"networkpolicies", b.cluster.Namespace, "", "list", "create", "delete")
}

// addBackupVerify adds the permissions to restore a snapshot in a scratch namespace (regions/kube/pod_helper_scratch.go). The namespace
// has a random name, so they are cluster-wide.
func (b *requirementsBuilder) addBackupVerify() {
	b.addSnapshotStateReads()
	b.addHelperPodAccess("", "list", "create")
	b.addVerbs("to manage the scratch namespace, which has a random name", false, coreGroup, "namespaces", "", "",
		"get", "list", "create", "delete")
	b.addVerbs("to create the scratch PVC", false, coreGroup, "persistentvolumeclaims", "", "", "get", "create")
	b.addVerbs("to delete the scratch PV even if its StorageClass retains volumes", false, coreGroup, "persistentvolumes", "", "",
		"get", "patch")
	b.addScratchCopies()
}

func (b *requirementsBuilder) addScratchCopies() {
	if name := b.cluster.ArchiveSecret; name != "" {
		const reason = "to copy the repository's Secret and the profile's scripts into the scratch namespace"
		b.addNamespaced(reason, coreGroup, "secrets", name, "get")
		b.addVerbs(reason, false, coreGroup, "secrets", "", "", "create")
		b.addVerbs(reason, false, coreGroup, "configmaps", "", "", "create")
	}
	for _, name := range b.imagePullSecrets() {
		const reason = "to copy the image pull Secrets into the scratch namespace"
		b.addNamespaced(reason, coreGroup, "secrets", name, "get")
		b.addVerbs(reason, false, coreGroup, "secrets", "", "", "create")
	}
}

// addSnapshotStateReads does not require the search for conflicting installations, because these modes install nothing.
func (b *requirementsBuilder) addSnapshotStateReads() {
	b.cluster.Recorded = true
	b.addStateReads()
}

func (b *requirementsBuilder) addHelperPodAccess(namespace string, verbs ...string) {
	b.addVerbs("to run a helper pod", false, coreGroup, "pods", namespace, "", verbs...)
	b.addVerbs("to report why a helper pod is pending", true, coreGroup, "events", namespace, "", "list")
	b.addVerbs("to run the database's tools and to transfer the snapshot", false, coreGroup, "pods/exec", namespace, "", "get", "create")
}

// imagePullSecrets returns the names in the pod templates of the overlay's StatefulSets.
func (b *requirementsBuilder) imagePullSecrets() []string {
	var names []string
	for _, object := range b.cluster.Objects {
		if objectRefOf(object).Kind != "StatefulSet" {
			continue
		}
		for _, key := range []string{"spec", "template", "spec"} {
			object, _ = object[key].(map[string]any)
		}
		secrets, _ := object["imagePullSecrets"].([]any)
		for _, secret := range secrets {
			reference, _ := secret.(map[string]any)
			if name, _ := reference["name"].(string); name != "" {
				names = append(names, name)
			}
		}
	}
	return names
}
