package helperpod

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/cmd/internal/podtools"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/load"
)

const testTopology = `
apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: etcd
  image: example.com/etcd:v3.6.16
  helperImage: example.com/quorate:v1
  storage: {size: 10Gi, className: ssd}
  dns: {zone: db.example.com, publish: [{serve: {listen: "127.0.0.1:53"}}]}
  regions:
    - {name: r1, clusters: [{name: c1, replicas: 1}]}
    - {name: r2, clusters: [{name: c2, replicas: 1}]}
    - {name: r3, clusters: [{name: c3, replicas: 1}]}
`

const testStatefulSet = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  template:
    metadata: {labels: {app: db}}
    spec:
      serviceAccountName: db
      hostNetwork: true
      securityContext: {runAsUser: 1000, fsGroup: 1000}
      nodeSelector: {disk: ssd}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: host, labelSelector: {matchLabels: {app: db}}, matchLabelKeys: [revision]}
            - {topologyKey: host, labelSelector: {matchLabels: {app: noisy}}}
      topologySpreadConstraints: [{topologyKey: zone, maxSkew: 1, labelSelector: {matchLabels: {app: db}}}]
      containers:
        - {name: sidecar, image: example.com/sidecar:v1}
        - name: etcd
          image: example.com/etcd:v3.6.16
          command: [/usr/local/bin/etcd, --data-dir=DATADIR]
          env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
          securityContext: {readOnlyRootFilesystem: true}
          resources: {requests: {cpu: "4", memory: 8Gi}, limits: {memory: 8Gi}}
          volumeMounts: [{name: data, mountPath: /var/lib/etcd, subPathExpr: "SUBPATH"}, {name: certs, mountPath: /certs}]
      volumes: [{name: certs, secret: {secretName: certs}}]
  volumeClaimTemplates: [{metadata: {name: data}}]
`

func desiredObjects(t *testing.T, dataDir, subPath string) []map[string]any {
	t.Helper()
	var set map[string]any
	assert.NilError(t, yaml.Unmarshal([]byte(strings.NewReplacer("DATADIR", dataDir, "SUBPATH", subPath).Replace(testStatefulSet)), &set))
	return []map[string]any{set}
}

func parseTestTopology(t *testing.T) *regions.Topology {
	t.Helper()
	topology, problems := load.Parse([]byte(testTopology), "topology.yaml")
	assert.Assert(t, topology != nil, problems)
	return topology
}

// localCluster runs the commands of its helper pods in this process, in a directory that stands for /quorate.
type localCluster struct {
	root string
	// replacements are applied to every argument.
	replacements []string
	// tamper may replace the streams of a command, or skip the command by returning false.
	tamper func(command string, s *kube.Streams) bool

	// admit may deny a pod.
	admit func(*corev1.Pod) error
	// zones has the availability zone of each zonal PV. The staging PV is "pv".
	zones map[string]string
	// event explains every pending pod.
	event string

	mutex    sync.Mutex
	pods     []corev1.Pod
	wasEmpty bool
}

func (c *localCluster) CreateHelperPod(_ context.Context, pod *corev1.Pod) error {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.admit != nil {
		if err := c.admit(pod); err != nil {
			return err
		}
	}
	c.pods = append(c.pods, *pod.DeepCopy())
	return nil
}

func (c *localCluster) ListHelperPods(context.Context, string, string) ([]corev1.Pod, error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return slices.Clone(c.pods), nil
}

func (c *localCluster) DescribePendingEvents(context.Context, *corev1.Pod) string { return c.event }

func (c *localCluster) DeleteHelperPod(_ context.Context, pod *corev1.Pod) error {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.pods = slices.DeleteFunc(c.pods, func(p corev1.Pod) bool { return p.Name == pod.Name })
	return nil
}

func (c *localCluster) Attach(_ context.Context, request kube.ExecRequest, s kube.Streams) (int, error) {
	args := slices.Clone(request.Argv[2:])
	replacer := strings.NewReplacer(append([]string{"/quorate/", c.root + "/"}, c.replacements...)...)
	for i := range args {
		if strings.HasPrefix(request.Pod, "read-") { // it has an emptyDir
			args[i] = strings.ReplaceAll(args[i], WorkDir, WorkDir+"-read")
		}
		args[i] = replacer.Replace(args[i])
	}
	if c.tamper != nil && !c.tamper(args[0], &s) {
		return 0, nil
	}
	return podtools.Main(args, s.In, s.Out, s.Err), nil
}

func (*localCluster) EnsureStagingPVC(context.Context, kube.Scope, regions.RetainedVolumeRef, corev1.PersistentVolumeClaim) error {
	return nil
}

func (c *localCluster) ReadStagingPVC(context.Context, kube.Scope, regions.RetainedVolumeRef) (kube.StagingPVC, error) {
	return kube.StagingPVC{Volume: "pv", WasEmpty: c.wasEmpty}, nil
}

func (c *localCluster) MarkStagingPVCEmpty(context.Context, kube.Scope, regions.RetainedVolumeRef, string) error {
	c.wasEmpty = true
	return nil
}

func (c *localCluster) ReadPV(_ context.Context, name string) (*corev1.PersistentVolume, error) {
	var pv corev1.PersistentVolume
	if zone := c.zones[name]; zone != "" {
		pv.Spec.NodeAffinity = &corev1.VolumeNodeAffinity{
			Required: &corev1.NodeSelector{NodeSelectorTerms: nodesWith("topology.gke.io/zone", zone)},
		}
	}
	return &pv, nil
}

func nodesWith(label string, values ...string) nodeTerms {
	return nodeTerms{{MatchExpressions: []corev1.NodeSelectorRequirement{{Key: label, Operator: corev1.NodeSelectorOpIn, Values: values}}}}
}

// path returns the local path of a path in the pod.
func (c *localCluster) path(inPod string) string {
	return filepath.Join(c.root, strings.TrimPrefix(inPod, "/quorate/"))
}

// workspaceFixture has a started workspace in each of the clusters c1 and c2.
type workspaceFixture struct {
	*Workspaces
	clusters map[string]*localCluster
	c1, c2   rollout.Workspace
}

func newWorkspaceFixture(t *testing.T, dataDir string) workspaceFixture {
	t.Helper()
	profile, err := kustomize.LoadProfile("etcd")
	assert.NilError(t, err)
	clusters := map[string]*localCluster{"c1": {root: t.TempDir()}, "c2": {root: t.TempDir()}}
	objects := desiredObjects(t, dataDir, "")
	f := workspaceFixture{clusters: clusters, Workspaces: &Workspaces{
		Topology: parseTestTopology(t), Profile: profile, Desired: map[string][]map[string]any{"c1": objects, "c2": objects},
		Cluster: func(name string) (StagingClient, kube.Scope) { return clusters[name], kube.Scope{} },
	}}
	for name, w := range map[string]*rollout.Workspace{"c1": &f.c1, "c2": &f.c2} {
		*w = rollout.Workspace{Source: "kept", SourceVolume: "source", Staged: regions.RetainedVolumeRef{
			Replica: regions.ReplicaID{Cluster: name, Pool: "db"}, PVC: "data-db-0", UID: "1", Staged: true,
		}}
		assert.NilError(t, os.MkdirAll(clusters[name].path(WorkDir+"/lost+found"), 0o700))
		assert.NilError(t, f.Start(t.Context(), *w))
	}
	return f
}

func (f workspaceFixture) pod(t *testing.T, w rollout.Workspace) *Pod {
	t.Helper()
	s, err := f.snapshots(w)
	assert.NilError(t, err)
	return s.Pod
}

func mustWriteFile(t *testing.T, path, content string) {
	t.Helper()
	assert.NilError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	assert.NilError(t, os.WriteFile(path, []byte(content), 0o600))
}

func fileOf(content string) File {
	return File{Size: int64(len(content)), Digest: fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(content)))}
}
