package manifest

import (
	"reflect"
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// enumValues has the values of the enum types in k8s.io/api that manifests commonly set. Go cannot list the constants of a type at run
// time, so a test compares this table with the module's source.
//
//nolint:gochecknoglobals // built once, never changed
var enumValues = sync.OnceValue(func() map[reflect.Type][]string {
	return map[reflect.Type][]string{
		reflect.TypeFor[corev1.AppArmorProfileType]():           {"Localhost", "RuntimeDefault", "Unconfined"},
		reflect.TypeFor[corev1.DNSPolicy]():                     {"ClusterFirst", "ClusterFirstWithHostNet", "Default", "None"},
		reflect.TypeFor[corev1.IPFamily]():                      {"IPv4", "IPv6"},
		reflect.TypeFor[corev1.IPFamilyPolicy]():                {"PreferDualStack", "RequireDualStack", "SingleStack"},
		reflect.TypeFor[corev1.MountPropagationMode]():          {"Bidirectional", "HostToContainer", "None"},
		reflect.TypeFor[corev1.NodeInclusionPolicy]():           {"Honor", "Ignore"},
		reflect.TypeFor[corev1.NodeSelectorOperator]():          {"DoesNotExist", "Exists", "Gt", "In", "Lt", "NotIn"},
		reflect.TypeFor[corev1.PersistentVolumeMode]():          {"Block", "Filesystem"},
		reflect.TypeFor[corev1.PodFSGroupChangePolicy]():        {"Always", "OnRootMismatch"},
		reflect.TypeFor[corev1.PreemptionPolicy]():              {"Never", "PreemptLowerPriority"},
		reflect.TypeFor[corev1.ProcMountType]():                 {"Default", "Unmasked"},
		reflect.TypeFor[corev1.Protocol]():                      {"SCTP", "TCP", "UDP"},
		reflect.TypeFor[corev1.PullPolicy]():                    {"Always", "IfNotPresent", "Never"},
		reflect.TypeFor[corev1.RecursiveReadOnlyMode]():         {"Disabled", "Enabled", "IfPossible"},
		reflect.TypeFor[corev1.ResourceResizeRestartPolicy]():   {"NotRequired", "RestartContainer"},
		reflect.TypeFor[corev1.SupplementalGroupsPolicy]():      {"Merge", "Strict"},
		reflect.TypeFor[corev1.RestartPolicy]():                 {"Always", "Never", "OnFailure"},
		reflect.TypeFor[corev1.SeccompProfileType]():            {"Localhost", "RuntimeDefault", "Unconfined"},
		reflect.TypeFor[corev1.ServiceAffinity]():               {"ClientIP", "None"},
		reflect.TypeFor[corev1.ServiceExternalTrafficPolicy]():  {"Cluster", "Local"},
		reflect.TypeFor[corev1.ServiceInternalTrafficPolicy]():  {"Cluster", "Local"},
		reflect.TypeFor[corev1.ServiceType]():                   {"ClusterIP", "ExternalName", "LoadBalancer", "NodePort"},
		reflect.TypeFor[corev1.TaintEffect]():                   {"NoExecute", "NoSchedule", "PreferNoSchedule"},
		reflect.TypeFor[corev1.TerminationMessagePolicy]():      {"FallbackToLogsOnError", "File"},
		reflect.TypeFor[corev1.TolerationOperator]():            {"Equal", "Exists", "Gt", "Lt"},
		reflect.TypeFor[corev1.URIScheme]():                     {"HTTP", "HTTPS"},
		reflect.TypeFor[corev1.UnsatisfiableConstraintAction](): {"DoNotSchedule", "ScheduleAnyway"},

		reflect.TypeFor[corev1.HostPathType](): {
			"BlockDevice", "CharDevice", "Directory", "DirectoryOrCreate", "File", "FileOrCreate", "Socket",
		},
		reflect.TypeFor[corev1.PersistentVolumeAccessMode](): {"ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod"},

		reflect.TypeFor[appsv1.DeploymentStrategyType]():                   {"Recreate", "RollingUpdate"},
		reflect.TypeFor[appsv1.PersistentVolumeClaimRetentionPolicyType](): {"Delete", "Retain"},
		reflect.TypeFor[appsv1.PodManagementPolicyType]():                  {"OrderedReady", "Parallel"},
		reflect.TypeFor[appsv1.StatefulSetUpdateStrategyType]():            {"OnDelete", "Recreate", "RollingUpdate"},
		reflect.TypeFor[batchv1.ConcurrencyPolicy]():                       {"Allow", "Forbid", "Replace"},
		reflect.TypeFor[metav1.LabelSelectorOperator]():                    {"DoesNotExist", "Exists", "In", "NotIn"},
		reflect.TypeFor[networkingv1.PolicyType]():                         {"Egress", "Ingress"},
		reflect.TypeFor[policyv1.UnhealthyPodEvictionPolicyType]():         {"AlwaysAllow", "IfHealthyBudget"},
	}
})
