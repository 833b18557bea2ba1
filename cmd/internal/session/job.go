package session

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/load"
)

// Job makes a session work in a pod of a schedule or the monitor (docs/decisions/drains-and-schedules.md). The recorded topology then
// replaces the file, the live StatefulSets replace the overlays, and the pod's tokens replace the kubeconfig.
type Job struct {
	// Task is the schedule or the monitor, and Name the Kubernetes Job, which is the same in all clusters.
	Task, Name, Cluster string
	Scope               kube.Scope // only the deployment and the namespace
	// HelperImage is the pod's own image. The recorded topology does not choose one.
	HelperImage string
	// Profile has the profile.yaml of a profile from a directory.
	Profile fs.FS
	// Connect returns new clients.
	Connect func(kube.Options) (local *kube.Cluster, peers *kube.MountedCredentials, _ error)
}

// ErrNotRecorded means that no run has recorded a topology in the pod's cluster yet.
var ErrNotRecorded = failure.WithHint(errors.New("this cluster has no recorded topology"), "run `quorate apply`")

// recordReadTimeout keeps a lost region from delaying a Job.
const recordReadTimeout = 10 * time.Second

func (j *Job) connect(contexts map[string]string, options kube.Options) (map[string]*kube.Cluster, error) {
	local, peers, err := j.Connect(options)
	if err != nil {
		return nil, err
	}
	return connectFromPod(local, peers, contexts, options)
}

// connectFromPod treats a cluster without a token as unreachable.
func connectFromPod(local *kube.Cluster, peers *kube.MountedCredentials, contexts map[string]string, options kube.Options) (
	_ map[string]*kube.Cluster, err error,
) {
	clusters := map[string]*kube.Cluster{}
	for name := range contexts {
		if clusters[name] = local; name == local.Name() {
			continue
		}
		peers.Include(name)
		if clusters[name], _, err = peers.Cluster(name); err != nil {
			if clusters[name], err = kube.NewUnreachableCluster(name, err, options); err != nil {
				return nil, err
			}
		}
	}
	return clusters, nil
}

// parseRecorded parses a topology in a pod. imageField names that pod's image.
func parseRecorded(text string, profile fs.FS, imageField string) (*regions.Topology, error) {
	t, problems := load.ParseWithProfile([]byte(text), "topology", func(string) (fs.FS, error) { return profile, nil })
	if errs := problems.Errors(); len(errs) > 0 {
		return nil, fmt.Errorf("cannot read the recorded topology, so %s may be too old: %s", imageField, errs[0])
	}
	return t, nil
}

// readRecordedTopology starts from this cluster's record, which is outdated if the cluster has missed a run, and follows the majority.
// Without one, it returns the last topology that it has found, because backups and the monitor must outlast an outage.
func (s *Session) readRecordedTopology(ctx context.Context) (TopologyFile, error) {
	j, out := s.Job, TopologyFile{File: "the recorded topology", isRecorded: true}
	local, _, err := j.Connect(kube.Options{Version: s.Version, Logger: s.Log})
	if err != nil {
		return out, err
	}
	defer local.CloseIdleConnections()
	record, err := local.ReadState(ctx, j.Scope.Namespace, j.Scope.Deployment)
	if err != nil {
		return out, err
	}
	next := append(record.Topologies.Texts(), "")[0]
	if next == "" {
		return out, ErrNotRecorded
	}
	for attempt := 0; next != "" && next != string(out.Data) && attempt < 3; attempt++ {
		if out.Topology, err = parseRecorded(next, j.Profile, "spec.helperImage"); err != nil {
			return out, err
		}
		out.Data = []byte(next)
		next = regions.NewStateQuorum(out.Topology, nil).NewestTopologyText(s.readPeerRecords(ctx, out.Topology))
	}
	out.Topology.Spec.HelperImage, out.isAgreed = j.HelperImage, next == string(out.Data)
	if out.Topology.Metadata.Name != j.Scope.Deployment {
		return out, errors.New("the recorded topology belongs to another deployment")
	}
	return out, nil
}

// readPeerRecords omits the clusters that it cannot read.
func (s *Session) readPeerRecords(ctx context.Context, t *regions.Topology) (states []regions.ClusterState) {
	ctx, cancel := context.WithTimeout(ctx, recordReadTimeout)
	defer cancel()
	var mu sync.Mutex
	var group sync.WaitGroup
	for _, c := range t.OrderedClusters() {
		group.Go(func() {
			clients, err := s.Job.connect(map[string]string{c.Name: ""}, kube.Options{Version: s.Version, Logger: s.Log})
			if err != nil {
				return
			}
			defer clients[c.Name].CloseIdleConnections()
			if record, err := clients[c.Name].ReadState(ctx, c.Namespace, t.Metadata.Name); err == nil {
				mu.Lock()
				defer mu.Unlock()
				states = append(states, regions.ClusterState{Cluster: c.Name, Stored: record})
			}
		})
	}
	group.Wait()
	return states
}

// recordedDeployment has no overlays until the clusters are observed.
func recordedDeployment(parsed TopologyFile) (*Deployment, error) {
	profile, err := kustomize.ProfileOf(parsed.Topology)
	return &Deployment{File: parsed.File, Topology: parsed.Topology, Profile: profile, topologyFile: parsed}, err
}

// useLiveOverlays replaces the deployment instead of modifying it, because other goroutines may still use it.
func (w *Clusters) useLiveOverlays(states []regions.ClusterState) {
	if w.job != nil && w.Desired == nil {
		w.Deployment = new(*w.Deployment)
		w.Desired = drains.LiveOverlays(states)
	}
}

// IsTopologyAgreed reports whether a majority of the clusters has recorded a Job's topology.
func (d *Deployment) IsTopologyAgreed() bool { return d.topologyFile.isAgreed }

// ownCluster returns the cluster in which a Job runs, or "".
func (w *Clusters) ownCluster() string {
	if w.job == nil {
		return ""
	}
	return w.job.Cluster
}

// readLiveTemplate returns a replica's StatefulSet and the ConfigMaps that its pods mount.
func (w *Clusters) readLiveTemplate(ctx context.Context, id regions.ReplicaID) ([]map[string]any, error) {
	c, scope := w.clientAndScope(id.Cluster)
	sts, err := c.ReadObject(ctx, regions.ObjectRef{APIVersion: "apps/v1", Kind: "StatefulSet", Namespace: scope.Namespace, Name: id.Pool})
	if err != nil {
		return nil, err
	}
	objects := []map[string]any{sts}
	volumes, _, _ := unstructured.NestedSlice(sts, "spec", "template", "spec", "volumes")
	for _, volume := range volumes {
		fields, _ := volume.(map[string]any)
		if name, _, _ := unstructured.NestedString(fields, "configMap", "name"); name != "" {
			found, err := c.ReadObject(ctx, regions.ObjectRef{APIVersion: "v1", Kind: "ConfigMap", Namespace: scope.Namespace, Name: name})
			if err != nil {
				return nil, err
			}
			objects = append(objects, found)
		}
	}
	return objects, nil
}

// QueryLeader returns the zero value if no replica reports that it is the leader.
func (w *Clusters) QueryLeader(ctx context.Context, observed []planner.Observation) regions.ReplicaID {
	return w.CollectEvidence(ctx, observed, evidence.Leadership).Leadership.Leader
}

// SimulationInput returns the input with which a simulation installs the deployment. A Job has only the live StatefulSets, and no file that
// the topology refers to, so it gets the profile's manifests without patches and components.
func (s *Session) SimulationInput(d *Deployment) (planner.Input, error) {
	if !d.topologyFile.isRecorded {
		return d.OfflinePlanInput(), nil
	}
	if d.Topology.Spec.Base != "" {
		return planner.Input{}, errors.New("a Job cannot read the manifests in spec.base")
	}
	t := *d.Topology
	t.Spec.Patches, t.Spec.Components, t.Spec.Regions = nil, nil, slices.Clone(t.Spec.Regions)
	for i := range t.Spec.Regions {
		t.Spec.Regions[i].Clusters = lists.Map(t.Spec.Regions[i].Clusters, func(c regions.Cluster) regions.Cluster {
			c.Patches, c.Components = nil, nil
			return c
		})
	}
	plain, err := s.BuildDeployment(TopologyFile{File: d.File, Topology: &t})
	if err != nil {
		return planner.Input{}, err
	}
	return plain.OfflinePlanInput(), nil
}
