package access

// Manifest renders the requirements of one cluster as YAML: a Role and RoleBinding per namespace, and a ClusterRole and
// ClusterRoleBinding for cluster-wide permissions. Each rule has a comment with its purpose. The output is deterministic.
func Manifest(mode Mode, s TargetCluster, required []Requirement, subject Subject) string {
	return ManifestForSubjects(mode, s, required, []Subject{subject})
}
