package helperpod

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/cmd/internal/podtools"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/load"
)

const backedUpData = "snapshot data"

// backupCluster has one replica, and helper pods that start at once.
type backupCluster struct {
	replica corev1.Pod
	helpers []corev1.Pod
	created *corev1.Pod
	// onSave runs when the snapshot is saved.
	onSave func()
	size   int64
}

func (c *backupCluster) CreateHelperPod(_ context.Context, pod *corev1.Pod) error {
	c.created = pod.DeepCopy()
	c.created.Status.ContainerStatuses = []corev1.ContainerStatus{
		{Name: containerName, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}},
	}
	c.helpers = append(c.helpers, *c.created)
	return nil
}

func (c *backupCluster) ListHelperPods(context.Context, string, string) ([]corev1.Pod, error) {
	return c.helpers, nil
}

func (*backupCluster) DescribePendingEvents(context.Context, *corev1.Pod) string { return "" }

func (c *backupCluster) DeleteHelperPod(ctx context.Context, pod *corev1.Pod) error {
	_, err := c.DeleteFinishedHelpers(ctx, kube.Scope{}, "", pod.Name)
	return err
}

func (c *backupCluster) AllowHelperTraffic(context.Context, *corev1.Pod, *corev1.Pod, int) error {
	return nil
}

func (c *backupCluster) DeleteFinishedHelpers(ctx context.Context, _ kube.Scope, _, finished string) ([]string, error) {
	if ctx.Err() == nil {
		c.helpers = slices.DeleteFunc(c.helpers, func(p corev1.Pod) bool { return p.Name == finished })
	}
	return nil, ctx.Err()
}

func (c *backupCluster) ReadPod(context.Context, string, string) (map[string]any, bool, error) {
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&c.replica)
	return object, true, err
}

func (c *backupCluster) Attach(ctx context.Context, request kube.ExecRequest, s kube.Streams) (int, error) {
	if ctx.Err() != nil {
		return 0, ctx.Err()
	}
	output := "0"
	switch command := strings.Join(request.Argv[2:], " "); {
	case strings.HasPrefix(command, "send"):
		_, err := io.WriteString(s.Out, backedUpData)
		return 0, err
	case strings.HasPrefix(command, "digest"):
		output = fmt.Sprintf("%d sha256:%x", len(backedUpData), sha256.Sum256([]byte(backedUpData)))
	case strings.HasPrefix(command, "bolt-count-live"):
		output = "3"
	case strings.Contains(command, "endpoint status"):
		output = fmt.Sprintf(`{"dbSize":%d}`, c.size)
	case strings.Contains(command, "snapshot status"):
		output = `{"revision":7,"totalKey":12}`
	case strings.Contains(command, "snapshot save"):
		c.onSave()
	}
	_, err := io.WriteString(s.Out, output+podtools.ExitMarker+"0\n")
	return 0, err
}

// newBackupOfRemovedCluster returns a backup of a replica whose cluster is not in the topology.
func newBackupOfRemovedCluster(t *testing.T) (Backup, *backupCluster) {
	t.Helper()
	data, err := os.ReadFile("../../../docs/examples/etcd/topology.yaml")
	assert.NilError(t, err)
	topology, _ := load.Parse(data, "topology.yaml")
	profile, err := kustomize.ProfileOf(topology)
	assert.NilError(t, err)
	token := &corev1.ProjectedVolumeSource{
		Sources: []corev1.VolumeProjection{{ServiceAccountToken: &corev1.ServiceAccountTokenProjection{}}},
	}
	cluster := &backupCluster{onSave: func() {}, replica: corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: "db-0", Namespace: "old", UID: "first", Labels: map[string]string{"app": "db"}},
		Status:     corev1.PodStatus{PodIP: "192.0.2.7"},
		Spec: corev1.PodSpec{
			Containers: []corev1.Container{{Name: "sidecar"}, {
				Name: "db", Image: "live:v1", VolumeMounts: []corev1.VolumeMount{{Name: "data"}, {Name: "tls"}, {Name: "token"}},
			}},
			Volumes: []corev1.Volume{
				{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{}}},
				{Name: "tls", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{}}},
				{Name: "token", VolumeSource: corev1.VolumeSource{Projected: token}},
			},
		},
	}}
	return Backup{
		Topology: topology, Profile: profile, Replica: regions.ReplicaID{Cluster: "removed", Pool: "db"}, Client: cluster,
		Scope:    kube.Scope{Deployment: "db", Namespace: "old", Container: "db"},
		Progress: func(string) {}, Warn: func(text string) { t.Error(text) },
	}, cluster
}

func TestBackupDerivesHelperPodFromLivePod(t *testing.T) {
	t.Parallel()
	backup, cluster := newBackupOfRemovedCluster(t)
	var out bytes.Buffer
	info, err := backup.Stream(t.Context(), &out)
	assert.NilError(t, err)
	assert.Equal(t, info, regions.SnapshotInfo{Revision: 7, Keys: 3})
	assert.Equal(t, out.String(), backedUpData)
	assert.Equal(t, len(cluster.helpers), 0)

	pod := cluster.created
	assert.Check(t, pod.Namespace == "old" && pod.Spec.Containers[0].Image == "live:v1" && pod.Labels["app"] == "")
	assert.DeepEqual(t, pod.Spec.HostAliases,
		[]corev1.HostAlias{{IP: "192.0.2.7", Hostnames: []string{"db-0.removed." + backup.Topology.Spec.DNS.Zone}}})
	var copied []string
	for _, v := range pod.Spec.Volumes {
		if v.EmptyDir == nil {
			copied = append(copied, v.Name)
		}
	}
	assert.DeepEqual(t, copied, []string{"tls"})
}

func TestBackupDeletesHelperPodAfterFailure(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(*backupCluster, context.CancelFunc){
		"interrupted":      func(_ *backupCluster, cancel context.CancelFunc) { cancel() },
		"replica replaced": func(c *backupCluster, _ context.CancelFunc) { c.replica.UID = "second" },
	} {
		backup, cluster := newBackupOfRemovedCluster(t)
		ctx, cancel := context.WithCancel(t.Context())
		cluster.onSave = func() { fail(cluster, cancel) }
		var out bytes.Buffer
		_, err := backup.Stream(ctx, &out)
		cancel()
		assert.Check(t, err != nil && out.Len() == 0 && cluster.created != nil && len(cluster.helpers) == 0, "%s: %v", name, err)
	}
}

func TestLargeBackupRequestsEphemeralStorage(t *testing.T) {
	t.Parallel()
	// The upper bound is the maximum of GKE Autopilot.
	for size, want := range map[int64][2]int64{1 << 20: {0, 0}, 900 << 20: {1200 << 20, 2 << 30}, 8 << 30: {9 << 30, 10 << 30}} {
		backup, cluster := newBackupOfRemovedCluster(t)
		var saving []corev1.Pod
		cluster.size, cluster.onSave = size, func() { saving = append(saving, cluster.helpers...) }
		_, err := backup.Stream(t.Context(), io.Discard)
		assert.Assert(t, err == nil && len(saving) == 1 && len(cluster.helpers) == 0, err)
		resources := saving[0].Spec.Containers[0].Resources
		got := resources.Requests.StorageEphemeral().Value()
		assert.Check(t, want[0] <= got && got <= want[1] && resources.Limits.StorageEphemeral().Value() == got, "%d: %v", size, resources)
	}
}
