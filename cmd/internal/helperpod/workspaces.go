package helperpod

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/cmd/internal/podtools"
	"quorate.dev/quorate/cmd/internal/snapshotfile"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// The purposes of the pods of Workspaces. A separate reader has its own, so that the anti-affinity of the others does not select it.
const (
	purposeRestore = "restore"
	purposeRead    = "restore-read"
)

// StagingClient is the part of a kube.Cluster that Workspaces needs.
type StagingClient interface {
	Client
	EnsureStagingPVC(ctx context.Context, scope kube.Scope, staged regions.RetainedVolumeRef, template corev1.PersistentVolumeClaim) error
	ReadStagingPVC(ctx context.Context, scope kube.Scope, staged regions.RetainedVolumeRef) (kube.StagingPVC, error)
	MarkStagingPVCEmpty(ctx context.Context, scope kube.Scope, staged regions.RetainedVolumeRef, volume string) error
	ReadPV(ctx context.Context, name string) (*corev1.PersistentVolume, error)
}

// Workspaces implements rollout.Workspaces for one run. It is safe for concurrent use on different workspaces.
type Workspaces struct {
	Topology *regions.Topology
	Profile  profiles.Profile
	// Desired are the built objects, by cluster.
	Desired map[string][]map[string]any
	// Cluster returns the client and the scope of a cluster.
	Cluster func(name string) (StagingClient, kube.Scope)
	// Snapshot is the user's file.
	Snapshot snapshotfile.File

	pods sync.Map // workspacePods by workspaceKey
}

var _ rollout.Workspaces = (*Workspaces)(nil)

// workspacePods are the pod that mounts the staging PVC and the pod that reads the source volume. They are the same, unless no node can
// mount both volumes: a StorageClass with Immediate binding chooses the availability zone regardless of the pod.
type workspacePods struct{ staging, reader *Pod }

// maxReaderStorage is the most ephemeral storage that a pod can request on GKE Autopilot.
const maxReaderStorage = 10 << 30

type workspaceKey struct{ cluster, claim, source string }

func keyOf(w rollout.Workspace) workspaceKey {
	return workspaceKey{w.Staged.Replica.Cluster, w.Staged.RetainedPVCName(), w.Source}
}

// Start creates the staging PVC and the pod, which has the PVC's name.
func (ws *Workspaces) Start(ctx context.Context, w rollout.Workspace) error {
	if ws.Profile.Snapshots == nil && ws.Profile.Archive == nil {
		return fmt.Errorf("profile %q cannot restore snapshots. Use the database's own restore procedure", ws.Profile.Name)
	}
	client, scope := ws.Cluster(w.Staged.Replica.Cluster)
	pods, claim, err := ws.newPods(ctx, w, false)
	if err != nil {
		return err
	}
	if err := client.EnsureStagingPVC(ctx, scope, w.Staged, claim); err != nil {
		return err
	}
	stored, _ := ws.pods.LoadOrStore(keyOf(w), pods)
	pods, _ = stored.(workspacePods)
	return pods.create(ctx)
}

// newPods also returns the template of the staging PVC. The reader runs where the source volume is, even if it does not mount it yet, so
// that the staging volume is provisioned there.
func (ws *Workspaces) newPods(
	ctx context.Context, w rollout.Workspace, separate bool,
) (pods workspacePods, claim corev1.PersistentVolumeClaim, err error) {
	key := keyOf(w)
	client, _ := ws.Cluster(key.cluster)
	template, err := NewTemplate(ws.Topology, ws.Desired[key.cluster], w.Staged.Replica)
	if err != nil {
		return pods, claim, err
	}
	if claim, err = template.ClaimTemplate(); err != nil {
		return pods, claim, err
	}
	o := Options{Name: key.claim, Purpose: purposeRestore, PVC: key.claim, Certificates: ws.Profile.Archive != nil}
	if separate {
		if pods.staging, err = template.NewPod(client, o); err != nil {
			return pods, claim, err
		}
		storage := min(claim.Spec.Resources.Requests.Storage().Value()+storageOverhead, maxReaderStorage)
		o = Options{Name: "read-" + key.claim, Purpose: purposeRead, Storage: storage}
	}
	o.Source = w.Source
	if pods.reader, err = template.NewPod(client, o); err != nil {
		return pods, claim, err
	}
	pods.staging = cmp.Or(pods.staging, pods.reader)
	pods.staging.replacesPod, pods.reader.replacesPod = true, true
	nodes, err := nodesOfVolumes(ctx, client, w.SourceVolume)
	pods.reader.requireNodes(nodes)
	return pods, claim, err
}

// nodesOfVolumes returns the nodes that can mount all of these PVs. It ignores empty names.
func nodesOfVolumes(ctx context.Context, client StagingClient, names ...string) (nodes nodeTerms, err error) {
	for _, name := range names {
		if name == "" {
			continue
		}
		pv, err := client.ReadPV(ctx, name)
		if err != nil {
			return nil, err
		}
		nodes = nodes.intersect(nodesOfPV(pv))
	}
	return nodes, nil
}

func (p workspacePods) all() []*Pod { return slices.Compact([]*Pod{p.staging, p.reader}) }

func (p workspacePods) create(ctx context.Context) error {
	for _, pod := range p.all() {
		err := pod.Create(ctx)
		if account := &pod.Object.Spec.ServiceAccountName; isServiceAccountMissing(err, *account) { // a trial precedes the overlay's apply
			wanted := *account
			*account = ""
			err = pod.Create(ctx)
			*account = wanted
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func isServiceAccountMissing(err error, name string) bool {
	return err != nil && strings.Contains(err.Error(), fmt.Sprintf("serviceaccount %q not found", name))
}

func (ws *Workspaces) startedPods(w rollout.Workspace) (workspacePods, error) {
	stored, _ := ws.pods.Load(keyOf(w))
	if pods, started := stored.(workspacePods); started {
		return pods, nil
	}
	return workspacePods{}, fmt.Errorf("internal error: the helper pod for %s was not started. Report this bug in quorate",
		w.Staged.Replica)
}

func (ws *Workspaces) snapshots(w rollout.Workspace) (Snapshots, error) {
	pods, err := ws.startedPods(w)
	return Snapshots{Pod: pods.staging, Profile: ws.Profile}, err
}

// Status reports what the pods or the PVC wait for. It replaces a pod that cannot mount both of its volumes with two pods.
func (ws *Workspaces) Status(ctx context.Context, w rollout.Workspace) (rollout.WorkspaceStatus, error) {
	pods, err := ws.startedPods(w)
	if err != nil {
		return rollout.WorkspaceStatus{}, err
	}
	client, scope := ws.Cluster(w.Staged.Replica.Cluster)
	pvc, err := client.ReadStagingPVC(ctx, scope, w.Staged)
	if err != nil {
		return rollout.WorkspaceStatus{}, err
	}
	for _, pod := range pods.all() {
		pending, err := pod.Pending(ctx)
		if pending != "" && pods.staging == pods.reader && pvc.Volume != "" && w.SourceVolume != "" {
			err = ws.separateIfUnschedulable(ctx, w, pvc.Volume)
		}
		if err != nil || pending != "" {
			return rollout.WorkspaceStatus{Pending: pending}, err
		}
	}
	if pvc.Volume == "" {
		return rollout.WorkspaceStatus{Pending: "PVC " + w.Staged.RetainedPVCName() + " to be bound"}, nil
	}
	return rollout.WorkspaceStatus{Volume: pvc.Volume}, nil
}

// errNoCommonNode ends the copy of a whole data directory, which is too large to pass through this process.
var errNoCommonNode = errors.New("no node can mount both its volume and its staging volume")

func (ws *Workspaces) separateIfUnschedulable(ctx context.Context, w rollout.Workspace, stagingVolume string) error {
	client, _ := ws.Cluster(w.Staged.Replica.Cluster)
	nodes, err := nodesOfVolumes(ctx, client, w.SourceVolume, stagingVolume)
	if err != nil || !nodes.isUnsatisfiable() {
		return err
	}
	if ws.Profile.Archive != nil {
		return fmt.Errorf("%s: %w. Recreate the StorageClass with volumeBindingMode: WaitForFirstConsumer, which changes no existing "+
			"volume. Then run `quorate volumes delete %s/%s`, and re-run the command", w.Staged.Replica, errNoCommonNode,
			w.Staged.Replica.Cluster, w.Staged.RetainedPVCName())
	}
	pods, _, err := ws.newPods(ctx, w, true)
	if err != nil {
		return err
	}
	ws.pods.Store(keyOf(w), pods)
	return pods.create(ctx)
}

// TestTools exports and restores an empty database on the staging volume.
func (ws *Workspaces) TestTools(ctx context.Context, w rollout.Workspace) error {
	s, err := ws.writableSnapshots(ctx, w)
	if err != nil || ws.Profile.Archive != nil { // a copy needs only the volumes
		return err
	}
	return s.TryTools(ctx)
}

// CopyVolume runs the profile's archive.copy.
func (ws *Workspaces) CopyVolume(ctx context.Context, w rollout.Workspace) (report archive.Report, _ error) {
	s, err := ws.writableSnapshots(ctx, w)
	if err != nil {
		return report, err
	}
	hook := ws.Profile.Archive.Copy.WithPlaceholders(profiles.PlaceholderSource, s.Pod.sourceDataDir, profiles.PlaceholderDataDir,
		s.Pod.DataDir)
	stdout, err := s.Pod.Run(ctx, hook.TimeoutDuration(), hook.Argv...)
	if err == nil {
		err = json.Unmarshal([]byte(stdout), &report)
	}
	return report, err
}

// TestSnapshot starts the database on a temporary restore of the loaded snapshot.
func (ws *Workspaces) TestSnapshot(ctx context.Context, w rollout.Workspace) error {
	s, err := ws.writableSnapshots(ctx, w)
	if err == nil {
		s.trial = true
		_, err = s.TryRestore(ctx, func(string) {})
	}
	return err
}

// writableSnapshots checks that the staging volume has no data from elsewhere. Kubernetes binds a new PVC to any available PV, including
// one that an administrator has released without erasing it.
func (ws *Workspaces) writableSnapshots(ctx context.Context, w rollout.Workspace) (Snapshots, error) {
	s, err := ws.snapshots(w)
	if err != nil {
		return s, err
	}
	client, scope := ws.Cluster(w.Staged.Replica.Cluster)
	pvc, err := client.ReadStagingPVC(ctx, scope, w.Staged)
	if err != nil || pvc.WasEmpty {
		return s, err
	}
	_, err = s.Pod.Tool(ctx, "check-empty", s.Pod.DataDir)
	if failed, ran := errors.AsType[*CommandError](err); ran && failed.ExitCode == podtools.ExitNotEmpty {
		cluster, claim := w.Staged.Replica.Cluster, w.Staged.RetainedPVCName()
		return s, fmt.Errorf("cluster %s: staging PVC %s was bound to PV %s: %w. Its data was not changed. Set the PV's reclaim policy to "+
			"Retain, run `quorate volumes delete %s/%s`, then re-run the command", cluster, claim, texts.SafeValue(pvc.Volume),
			ErrVolumeInUse, cluster, claim)
	}
	if err != nil {
		return s, err
	}
	return s, client.MarkStagingPVCEmpty(ctx, scope, w.Staged, pvc.Volume)
}

// ErrVolumeInUse means that a new staging PVC got a PV with data.
var ErrVolumeInUse = errors.New("the volume already has a data directory")

// Export saves a snapshot of the source volume in the workspace.
func (ws *Workspaces) Export(ctx context.Context, w rollout.Workspace) (regions.VolumeReport, error) {
	if w.Source == "" {
		return regions.VolumeReport{}, fmt.Errorf("internal error: %s has no volume to read. Report this bug in quorate", w.Staged.Replica)
	}
	s, err := ws.writableSnapshots(ctx, w)
	if err != nil {
		return regions.VolumeReport{}, err
	}
	pods, _ := ws.startedPods(w) // checked above
	s.Pod = pods.reader
	return s.Export(ctx)
}

// Load copies a snapshot into the workspace, and checks it.
func (ws *Workspaces) Load(ctx context.Context, w rollout.Workspace, from *rollout.Workspace) (regions.SnapshotInfo, error) {
	s, err := ws.writableSnapshots(ctx, w)
	if err == nil {
		err = ws.transfer(ctx, s, from)
	}
	if err != nil {
		return regions.SnapshotInfo{}, err
	}
	return s.Status(ctx, SnapshotPath)
}

func (ws *Workspaces) transfer(ctx context.Context, to Snapshots, from *rollout.Workspace) error {
	var source workspacePods
	if from != nil {
		var err error
		if source, err = ws.startedPods(*from); err != nil || source.reader == to.Pod {
			return err
		}
	}
	if err := to.Reset(ctx); err != nil {
		return err
	}
	if from == nil {
		return to.Pod.UploadFile(ctx, SnapshotPath, ws.Snapshot)
	}
	return to.Pod.CopyFrom(ctx, SnapshotPath, source.reader, SnapshotPath)
}

// Restore turns the loaded snapshot into the replica's data directory.
func (ws *Workspaces) Restore(ctx context.Context, w rollout.Workspace, p rollout.RestoreParameters) (regions.SnapshotInfo, error) {
	s, err := ws.writableSnapshots(ctx, w)
	if err != nil {
		return regions.SnapshotInfo{}, err
	}
	id := w.Staged.Replica
	name, _, _ := strings.Cut(ws.Profile.Members.FormatListEntry(id.Pod()+"."+id.Cluster, ws.Profile.SeedPort), "=")
	return s.Restore(ctx, Member{Name: name, MemberList: p.MemberList, Token: p.Token, Bump: p.Bump})
}

// Stop deletes the pods of all workspaces in a cluster, and reports whether they are gone.
func (ws *Workspaces) Stop(ctx context.Context, cluster string) (gone bool, err error) {
	client, scope := ws.Cluster(cluster)
	pods, err := client.ListHelperPods(ctx, scope.Namespace, scope.Deployment)
	gone = err == nil
	for i := range pods {
		if purpose := pods[i].Labels[kube.HelperPurposeLabel]; purpose == purposeRestore || purpose == purposeRead {
			gone, err = false, errors.Join(err, client.DeleteHelperPod(ctx, &pods[i]))
		}
	}
	return gone, err
}
