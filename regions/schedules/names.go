package schedules

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// Labels and annotations of a task's objects.
const (
	TaskLabel = "quorate.dev/task"
	// SuspendedByRestoreAnnotation marks the CronJobs that do nothing in a restored copy.
	SuspendedByRestoreAnnotation = "quorate.dev/suspended-by-restore"
	// Component is the app.kubernetes.io/component label of the Jobs, and MonitorComponent that of the monitor.
	Component        = "schedule"
	MonitorComponent = "monitor"
)

// Namespace returns the namespace of the CronJobs and the monitor. The database's tenants have no access to it.
func Namespace(deployment string) string { return regions.StateConfigMapName(deployment) + "-jobs" }

// ScratchNamespace returns the namespace in which restore drills create their pods. It has no privileged ServiceAccount or token for such
// a pod to use.
func ScratchNamespace(deployment string) string {
	return regions.StateConfigMapName(deployment) + "-copy"
}

// ScratchName returns the name of a restore drill's pod and PVC. An admission policy relies on its prefix.
func ScratchName(deployment, task string) string {
	return fmt.Sprintf("quorate-copy-%s-%.4x", strings.TrimPrefix(task, DrillPrefix), sha256.Sum256([]byte(deployment)))
}

// ObjectName returns the name of a task's CronJob or Deployment, ConfigMap, Secret and ServiceAccount.
func ObjectName(task string) string { return "quorate-" + task }

// PeerAccount returns the ServiceAccount with which the task of the cluster holder accesses another cluster.
func PeerAccount(task, holder string) string { return ObjectName(task) + "." + holder }

// ClusterScopedName returns the name of the ClusterRole and ClusterRoleBinding that all tasks share, or with a suffix, those of one use.
func ClusterScopedName(deployment, suffix string) string { return Namespace(deployment) + suffix }

// IsNamespace reports whether the object is one of the two namespaces.
func IsNamespace(deployment string, ref regions.ObjectRef) bool {
	return ref.IsBuiltinKind("Namespace") && (ref.Name == Namespace(deployment) || ref.Name == ScratchNamespace(deployment))
}

// NeedsAdministrator reports whether the object is cluster-scoped, so that the RBAC mode apply may not write it.
func NeedsAdministrator(deployment string, ref regions.ObjectRef) bool {
	kinds := []string{"ClusterRole", "ClusterRoleBinding", "ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"}
	return ref.Namespace == "" && slices.Contains(kinds, ref.Kind) && slices.ContainsFunc([]string{"", ".renewal", ".restore"},
		func(suffix string) bool { return ref.Name == ClusterScopedName(deployment, suffix) })
}

// RoleName returns the name of a task's Role and RoleBinding in the deployment's namespace.
func RoleName(deployment, task string) string { return Namespace(deployment) + "." + task }

// IsObject reports whether an object belongs to the deployment's schedules or monitor.
func IsObject(deployment string, ref regions.ObjectRef) bool {
	return ref.Namespace == Namespace(deployment) || ref.Namespace == ScratchNamespace(deployment) || IsNamespace(deployment, ref) ||
		NeedsAdministrator(deployment, ref) ||
		(ref.Kind == "Role" || ref.Kind == "RoleBinding") && strings.HasPrefix(ref.Name, RoleName(deployment, ""))
}
