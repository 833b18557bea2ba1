package helperpod

import (
	"bytes"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions/kube"
)

func TestLoadRefusesFileThatChangedAfterItsCheck(t *testing.T) {
	t.Parallel()
	f := newWorkspaceFixture(t, "/var/lib/etcd/data")
	f.Snapshot = localFile(t, "checked")
	mustWriteFile(t, f.Snapshot.Path, "changed")
	_, err := f.Load(t.Context(), f.c1, nil)
	assert.ErrorIs(t, err, ErrMismatch)
	_, err = os.Stat(f.clusters["c1"].path(SnapshotPath))
	assert.ErrorIs(t, err, os.ErrNotExist)
}

func TestLocalErrorsEndATransfer(t *testing.T) {
	t.Parallel()
	f, failure := newWorkspaceFixture(t, "/var/lib/etcd/data"), errors.New("local disk failed")
	pod := f.pod(t, f.c1)
	deleted := localFile(t, "data")
	assert.NilError(t, os.Remove(deleted.Path))
	assert.ErrorIs(t, pod.UploadFile(t.Context(), SnapshotPath, deleted), os.ErrNotExist)
	assert.NilError(t, pod.UploadFile(t.Context(), SnapshotPath, localFile(t, "data")))
	reader, writer := io.Pipe()
	reader.CloseWithError(failure)
	assert.ErrorIs(t, pod.Download(t.Context(), SnapshotPath, writer, fileOf("data")), failure)
}

func TestOnlyAStallEndsASlowTransfer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, transfer := startTransfer(t.Context())
		defer transfer.stop()
		reader := transferReader{transfer, bytes.NewReader(make([]byte, 100))}
		for range 100 {
			time.Sleep(stallTimeout / 2)
			_, _ = reader.Read(make([]byte, 1))
		}
		assert.NilError(t, ctx.Err())
		time.Sleep(stallTimeout + time.Second)
		assert.Assert(t, ctx.Err() != nil)
	})
}

func TestCommandWithoutExitMarkerHasNotSucceeded(t *testing.T) {
	t.Parallel()
	f := newWorkspaceFixture(t, "/var/lib/etcd/data")
	f.clusters["c1"].tamper = func(string, *kube.Streams) bool { return false }
	_, err := f.pod(t, f.c1).Tool(t.Context(), "sync", WorkDir)
	assert.ErrorIs(t, err, errEndedEarly)
}

func TestStagingVolumeWithForeignDataIsNotChanged(t *testing.T) {
	t.Parallel()
	for _, dataDir := range []string{"/var/lib/etcd/data", "/var/lib/etcd"} {
		f := newWorkspaceFixture(t, dataDir)
		file := f.clusters["c1"].path(f.pod(t, f.c1).DataDir + "/member/snap/db")
		mustWriteFile(t, file, "another database")
		_, err := f.Export(t.Context(), f.c1)
		assert.ErrorIs(t, err, ErrVolumeInUse)
		_, err = f.Load(t.Context(), f.c1, &f.c2)
		assert.ErrorIs(t, err, ErrVolumeInUse)
		_, err = os.Stat(file)
		assert.NilError(t, err)
	}
}

func TestUnusedOrDamagedVolumeIsAProblem(t *testing.T) {
	t.Parallel()
	for name, files := range map[string][]string{
		"empty": nil, "no WAL": {"member/snap/db"}, "no database": {"member/wal/0.wal"}, "garbage": {"member/snap/db", "member/wal/0.wal"},
	} {
		f := newWorkspaceFixture(t, "/var/lib/etcd/data")
		for _, file := range files {
			mustWriteFile(t, f.clusters["c1"].path(sourceDir+"/data/"+file), strings.Repeat("garbage", 2000))
		}
		report, err := f.Export(t.Context(), f.c1)
		assert.Check(t, err == nil && report.Problem != "" && report.DatabaseID == "", "%s: %+v, %v", name, report, err)
	}
}

// A volume must not be skipped because the helper pod lacks a resource.
func TestEnvironmentFailureIsNotAProblemOfTheData(t *testing.T) {
	t.Parallel()
	assert.Assert(t, (&CommandError{ExitCode: 2, Output: "panic: freepages"}).isCausedByData())
	for _, e := range []CommandError{
		{ExitCode: 137},
		{ExitCode: 127},
		{ExitCode: 1, Output: "write: no space left on device"},
		{ExitCode: 2, Output: "flag provided but not defined: -max-learners\nUsage:"},
		{ExitCode: 1, Output: "Error: unknown flag: --bump-revision"},
		{ExitCode: 1, Output: `unknown helper command "new"`},
		{ExitCode: 3, Output: "open member/wal: permission denied"},
	} {
		assert.Check(t, !e.isCausedByData(), e)
	}
}

func TestPodOfAnEarlierProcessIsReplaced(t *testing.T) {
	t.Parallel()
	f := newWorkspaceFixture(t, "/var/lib/etcd/data")
	c := f.clusters["c1"]
	c.pods[0].Status.ContainerStatuses = []corev1.ContainerStatus{
		{Name: containerName, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}},
	}
	assert.NilError(t, f.Start(t.Context(), f.c1))
	status, err := f.Status(t.Context(), f.c1)
	assert.Assert(t, err == nil && status.Pending == "" && status.Volume == "pv")

	c.pods[0].Annotations[annotationCreator] = "earlier"
	assert.NilError(t, f.Start(t.Context(), f.c1))
	status, err = f.Status(t.Context(), f.c1)
	assert.Assert(t, err == nil && status.Pending != "" && len(c.pods) == 1)

	c.pods[0].Status.InitContainerStatuses = []corev1.ContainerStatus{
		{Name: "install", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 2}}},
	}
	_, err = f.Status(t.Context(), f.c1)
	assert.ErrorContains(t, err, "spec.helperImage")
}

func TestStopSparesBackupPods(t *testing.T) {
	t.Parallel()
	f := newWorkspaceFixture(t, "/var/lib/etcd/data")
	c := f.clusters["c1"]
	backup := c.pods[0].DeepCopy()
	backup.Name, backup.Labels[kube.HelperPurposeLabel] = "backup", "backup"
	c.pods = append(c.pods, *backup)
	for _, want := range []bool{false, true} {
		gone, err := f.Stop(t.Context(), "c1")
		assert.Assert(t, err == nil && gone == want)
	}
	assert.Assert(t, len(c.pods) == 1 && c.pods[0].Name == "backup")
}

func TestDeniedPodIsMadeMoreLikeAReplica(t *testing.T) {
	t.Parallel()
	cpu := func(p *corev1.Pod) int64 { return p.Spec.Containers[0].Resources.Requests.Cpu().MilliValue() }
	for name, tt := range map[string]struct {
		denies       func(*corev1.Pod) bool
		cpu          int64 // 0 if the pod is never admitted
		doNotDisrupt string
	}{
		"no policy":            {func(*corev1.Pod) bool { return false }, 50, "true"},
		"minimum CPU":          {func(p *corev1.Pod) bool { return cpu(p) < 500 }, 4000, "true"},
		"forbidden annotation": {func(p *corev1.Pod) bool { return p.Annotations[annotationDoNotDisrupt] != "" }, 50, ""},
		"no bare pods":         {func(*corev1.Pod) bool { return true }, 0, ""},
	} {
		f := newWorkspaceFixture(t, "/var/lib/etcd/data")
		c := f.clusters["c1"]
		c.pods, c.admit = nil, func(p *corev1.Pod) error {
			if tt.denies(p) {
				return apierrors.NewBadRequest("admission webhook denied the request")
			}
			return nil
		}
		if err := f.Start(t.Context(), f.c1); tt.cpu == 0 {
			assert.Check(t, kube.IsDenied(err), name)
		} else {
			assert.Check(t, err == nil && cpu(&c.pods[0]) == tt.cpu &&
				c.pods[0].Annotations["karpenter.sh/do-not-disrupt"] == tt.doNotDisrupt, "%s: %v", name, err)
		}
	}
}

func TestTrialPodRunsBesideItsSourceBeforeTheOverlayIsApplied(t *testing.T) {
	t.Parallel()
	f := newWorkspaceFixture(t, "/var/lib/etcd/data")
	c := f.clusters["c1"]
	f.c1.Source, c.zones = "", map[string]string{"source": "a"}
	c.admit = func(p *corev1.Pod) error {
		if p.Spec.ServiceAccountName != "" {
			return apierrors.NewForbidden(corev1.Resource("pods"), p.Name, errors.New(`serviceaccount "db" not found`))
		}
		return nil
	}
	assert.NilError(t, f.Start(t.Context(), f.c1))
	required := c.pods[0].Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	assert.DeepEqual(t, nodeTerms(required.NodeSelectorTerms), nodesWith(corev1.LabelTopologyZone, "a"))
	assert.DeepEqual(t, lists.Map(c.pods, mountedPVCs), [][]string{{"staged-data-db-0-v1"}})
}

func mountedPVCs(pod corev1.Pod) (names []string) {
	for _, v := range pod.Spec.Volumes {
		if v.PersistentVolumeClaim != nil {
			names = append(names, v.PersistentVolumeClaim.ClaimName)
		}
	}
	return names
}

func TestVolumesInDifferentZonesGetSeparatePods(t *testing.T) {
	t.Parallel()
	const staged = "staged-data-db-0-v1"
	for zone, want := range map[string][][]string{"": {{staged, "kept"}}, "a": {{staged, "kept"}}, "b": {{staged}, {"kept"}}} {
		f := newWorkspaceFixture(t, "/var/lib/etcd/data")
		c := f.clusters["c1"]
		c.zones = map[string]string{"source": "a", "pv": zone}
		for range 2 {
			_, err := f.Status(t.Context(), f.c1)
			assert.NilError(t, err)
			assert.DeepEqual(t, lists.Map(c.pods, mountedPVCs), want)
		}
		_, err := f.Stop(t.Context(), "c1")
		assert.Assert(t, err == nil && len(c.pods) == 0)
	}
}

func TestCopyNeedsVolumesInOneZone(t *testing.T) {
	t.Parallel()
	f := newWorkspaceFixture(t, "/var/lib/etcd/data")
	f.Profile.Archive, f.clusters["c1"].zones = &profiles.Archive{}, map[string]string{"source": "a", "pv": "b"}
	_, err := f.Status(t.Context(), f.c1)
	assert.ErrorIs(t, err, errNoCommonNode)
}

func TestRegionalDiskSharesNodesWithEachOfItsZones(t *testing.T) {
	t.Parallel()
	var labelled corev1.PersistentVolume
	labelled.Labels = map[string]string{corev1.LabelFailureDomainBetaZone: "a__b"}
	inZone := func(zone string) nodeTerms { return nodesWith(corev1.LabelTopologyZone, zone) }
	for _, regional := range []nodeTerms{nodesOfPV(&labelled), append(inZone("a"), inZone("b")...)} {
		assert.Check(t, !regional.intersect(inZone("b")).isUnsatisfiable() && regional.intersect(inZone("c")).isUnsatisfiable())
	}
}
