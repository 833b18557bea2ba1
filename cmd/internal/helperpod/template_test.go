package helperpod

import (
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

func newTestPod(t *testing.T, subPath string, o Options) (*Pod, error) {
	t.Helper()
	replica := regions.ReplicaID{Cluster: "c1", Pool: "db"}
	template, err := NewTemplate(parseTestTopology(t), desiredObjects(t, "/var/lib/etcd/data", subPath), replica)
	assert.NilError(t, err)
	return template.NewPod(&localCluster{}, o)
}

func TestPodRunsLikeTheReplicaWithoutBeingOne(t *testing.T) {
	t.Parallel()
	pod, err := newTestPod(t, "pods/$(POD)", Options{Name: "p", Purpose: "restore", PVC: "staged", Source: "kept"})
	assert.NilError(t, err)
	spec, own := pod.Object.Spec, map[string]string{"quorate.dev/helper": "db", "quorate.dev/helper-purpose": "restore"}
	assert.DeepEqual(t, pod.Object.Labels, own)
	assert.Assert(t, *spec.SecurityContext.RunAsUser == 1000 && spec.ServiceAccountName == "db" && spec.NodeSelector["disk"] == "ssd")
	assert.Assert(t, !spec.HostNetwork && !*spec.AutomountServiceAccountToken && len(spec.Containers) == 1)
	assert.Equal(t, spec.InitContainers[0].Image, "example.com/quorate:v1")
	assert.Assert(t, *spec.InitContainers[0].SecurityContext.ReadOnlyRootFilesystem)

	terms := spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	assert.DeepEqual(t, terms[0].LabelSelector.MatchLabels, own)
	assert.Assert(t, terms[0].MatchLabelKeys == nil)
	assert.DeepEqual(t, terms[1].LabelSelector.MatchLabels, map[string]string{"app": "noisy"})
	assert.DeepEqual(t, spec.TopologySpreadConstraints[0].LabelSelector.MatchLabels, own)

	helper := spec.Containers[0]
	assert.Assert(t, helper.Image == "example.com/etcd:v3.6.16" && helper.Env == nil)
	assert.Equal(t, helper.Resources.Requests.Memory().String()+" "+helper.Resources.Limits.Memory().String(), "128Mi 8Gi")
	assert.DeepEqual(t, helper.VolumeMounts[1:], []corev1.VolumeMount{
		{Name: "quorate-work", MountPath: WorkDir, SubPath: "pods/db-0"}, {Name: "quorate-source", MountPath: sourceDir, ReadOnly: true},
	})
	assert.Equal(t, pod.DataDir+" "+pod.sourceDataDir, "/quorate/work/data /quorate/source/pods/db-0/data")
}

func TestPodWithoutPVCIsNotSpread(t *testing.T) {
	t.Parallel()
	pod, err := newTestPod(t, "", Options{Name: "p", Purpose: "backup", Namespace: "other", Certificates: true})
	assert.NilError(t, err)
	spec := pod.Object.Spec
	assert.Assert(t, pod.Object.Namespace == "other" && spec.ServiceAccountName == "" && spec.TopologySpreadConstraints == nil)
	assert.Equal(t, len(spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution), 1)
	assert.DeepEqual(t, lists.Map(spec.Volumes, func(v corev1.Volume) string { return v.Name }),
		[]string{"quorate-tools", "certs", "quorate-work"})
}

// The replica would look for its data in another directory, and start without it.
func TestUnknownSubPathIsRefused(t *testing.T) {
	t.Parallel()
	_, err := newTestPod(t, "$(NODE)", Options{PVC: "staged"})
	assert.ErrorContains(t, err, "subPathExpr")
}
