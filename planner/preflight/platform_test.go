package preflight

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/regions"
)

func newPostgresTopology() *regions.Topology {
	return &regions.Topology{Metadata: regions.Metadata{Name: "db"}, Spec: regions.Spec{
		Profile: "postgres", Storage: regions.Storage{Size: "100Gi", ClassName: "fast"},
		Resources: regions.Resources{Requests: map[string]string{"cpu": "250m"}},
		Regions:   []regions.Region{{Name: "r", Clusters: []regions.Cluster{{Name: "other"}, {Name: "one", Replicas: 3}}}},
	}}
}

// assertCodes expects the findings of a check to have exactly these "code level" pairs, and their hints to name the given value.
func assertCodes(t *testing.T, topology *regions.Topology, cluster TargetCluster, check, hint string, want ...string) {
	t.Helper()
	var got, hints []string
	for _, f := range RunChecks(Settings{Topology: topology}, []TargetCluster{cluster}) {
		if f.Check == check {
			got, hints = append(got, strings.TrimSpace(f.Code+" "+string(f.Level))), append(hints, f.Hint)
		}
	}
	assert.DeepEqual(t, got, want)
	assert.Assert(t, slices.ContainsFunc(hints, func(h string) bool { return strings.Contains(h, hint) }), "%q lack %q", hints, hint)
}

func TestStorageDriverFindings(t *testing.T) {
	t.Parallel()
	const ebs, auto, inTree = "ebs.csi.aws.com", "ebs.csi.eks.amazonaws.com", "kubernetes.io/aws-ebs"
	type cluster = *TargetCluster
	install := func(c cluster, driver string, nodes ...string) {
		c.Resources.Platform.CSIDrivers = []string{driver}
		for _, node := range nodes {
			c.Resources.Platform.NodeDrivers[node] = []string{driver}
		}
	}
	for _, test := range []struct {
		name, provisioner string
		change            func(cluster)
		want, hint        string
	}{
		{"EKS without the add-on", inTree, func(cluster) {}, "driver-missing failed", "install " + ebs},
		{"EKS with the add-on", inTree, func(c cluster) { install(c, ebs, "onea", "oneb", "onec") }, "ok", ""},
		{"gp2 on Auto Mode", inTree, func(c cluster) { c.Resources.Platform.AutoMode = true }, "driver-missing failed", auto},
		{"Auto Mode without nodes", auto, func(c cluster) {
			c.Resources.Nodes, c.Resources.Platform.AutoMode = nil, true
		}, "driver-not-checked warning", ""},
		{"no nodes and no driver", ebs, func(c cluster) { c.Resources.Nodes = nil }, "driver-missing failed", "spec.storage.className"},
		{"only a CSIDriver", ebs, func(c cluster) { install(c, ebs) }, "driver-not-on-nodes failed", "csinode onea"},
		{"an autoscaler", ebs, func(c cluster) { install(c, ebs); c.Resources.Scaler = "Karpenter" }, "driver-not-on-nodes warning", ""},
		{"on some nodes", ebs, func(c cluster) { install(c, ebs, "onea") }, "driver-not-on-nodes warning", "csinode oneb"},
		{"only on an ineligible node", ebs, func(c cluster) {
			install(c, ebs, "onea")
			c.Resources.Nodes[0].Taints = []regions.Taint{{Key: "system", Effect: "NoSchedule"}}
		}, "driver-not-on-nodes failed", ""},
		{"no CSINodes", ebs, func(c cluster) { install(c, ebs); c.Resources.Platform.NodeDrivers = nil }, "driver-not-checked warning", ""},
		{"forbidden", ebs, func(c cluster) { c.Resources.Platform = regions.Platform{} }, "driver-not-checked warning", "quorate rbac"},
		{"all volumes exist", ebs, func(c cluster) { c.Pools[0].Replicas = 0 }, "driver-missing warning", ""},
		{"kind", "rancher.io/local-path", func(cluster) {}, "driver-not-checked warning", ""},
		{"static PVs", "kubernetes.io/no-provisioner", func(cluster) {}, "driver-not-checked warning", "kubectl get pv"},
		{"an external provisioner", "nfs-client", func(cluster) {}, "driver-not-checked warning", ""},
		{"the sandbox", "sandbox.quorate.dev/volume", func(c cluster) { c.Resources.Platform = regions.Platform{} }, "ok", ""},
		{"Auto Mode with a slow disk", auto, func(c cluster) {
			install(c, auto, "onea", "oneb", "onec")
			c.Resources.Platform.AutoMode, c.Resources.StorageClasses[0].Disk = true, "gp2"
		}, "warning", auto},
		{"one zone excluded", "disks", func(c cluster) {
			c.Resources.ClassZones = map[string][]string{"fast": {"one-a", "one-b"}}
		}, "zone-not-allowed warning", ""},
		{"all zones excluded", "disks", func(c cluster) {
			c.Resources.ClassZones = map[string][]string{"fast": {"two-a"}}
		}, "zone-not-allowed failed", "two-a"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := newHealthyClusters()[0]
			c.Resources.StorageClasses[0].Provisioner = test.provisioner
			test.change(&c)
			assertCodes(t, newPostgresTopology(), c, "storage-class", test.hint, test.want)
		})
	}
}

func TestNodesMustAttachTheDiskType(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		disk       string
		labelled   int
		want, hint string
	}{
		{"pd-balanced", 3, "disk-not-attachable failed", "type hyperdisk-balanced"},
		{"pd-balanced", 1, "disk-not-attachable warning", "spec.storage.className"},
		{"pd-balanced", 0, "ok", ""},
		{"hyperdisk-balanced", 3, "ok", ""},
		{"dynamic", 3, "ok", ""},
	} {
		c := newHealthyClusters()[0]
		class := &c.Resources.StorageClasses[0]
		class.Provisioner, class.Disk = "pd.csi.storage.gke.io", test.disk
		for i, n := range c.Resources.Nodes {
			if c.Resources.Platform.NodeDrivers[n.Name] = []string{class.Provisioner}; i < test.labelled {
				c.Resources.Nodes[i].Labels = map[string]string{"disk-type.gke.io/hyperdisk-balanced": "true"}
			}
		}
		assertCodes(t, newPostgresTopology(), c, "storage-class", test.hint, test.want)
	}
}

func TestMinVolumeSize(t *testing.T) {
	t.Parallel()
	const google = "pd.csi.storage.gke.io"
	for _, test := range []struct {
		provisioner string
		parameters  map[string]string
		gib         int64
	}{
		{google, map[string]string{"type": "hyperdisk-balanced"}, 4},
		{google, map[string]string{"type": "dynamic"}, 4},
		{google, map[string]string{"type": "dynamic", "hyperdisk-type": "hyperdisk-extreme"}, 64},
		{google, map[string]string{"type": "pd-balanced"}, 0},
		{"kubernetes.io/gce-pd", map[string]string{"replication-type": "regional-pd"}, 200},
		{"ebs.csi.eks.amazonaws.com", map[string]string{"type": "io2"}, 4},
		{"ebs.csi.aws.com", nil, 0},
		{"disks.example.com", map[string]string{"type": "io2"}, 0},
	} {
		assert.Equal(t, regions.MinVolumeSize(test.provisioner, test.parameters), test.gib<<30, "%+v", test)
	}
}

func TestSmallVolumeHintNamesItsField(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, pool, volume string
		size               int64
		change             func(*regions.Spec)
		hint               string // empty: the volume is large enough
	}{
		{"sidecar", "db", "etcd", 1 << 30, func(*regions.Spec) {}, "spec.sidecars.etcd.storage.size: 4Gi"},
		{"data", "db", "datadir", 3 << 30, func(s *regions.Spec) { s.Storage.Size = "3Gi" }, "spec.storage.size: 4Gi"},
		{"rounded up", "db", "datadir", 4e9, func(s *regions.Spec) { s.Storage.Size = "4G" }, ""},
		{"read replica, with an override", "db-read", "datadir", 2 << 30, func(s *regions.Spec) {
			s.Regions[0].Clusters[1].Storage.Size = "2Gi"
		}, "spec.regions[0].clusters[1].storage.size: 4Gi"},
		{"added by a patch", "db", "wal", 1 << 30, func(*regions.Spec) {}, "volumeClaimTemplate wal in your patch or component: 4Gi"},
		{"own manifests", "db", "log", 1 << 30, func(s *regions.Spec) { s.Base = "./base" }, "volumeClaimTemplate log in ./base: 4Gi"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c, topology := newHealthyClusters()[0], newPostgresTopology()
			test.change(&topology.Spec)
			c.Resources.StorageClasses[0].MinSize = 4 << 30
			c.Pools = append(c.Pools, Pool{Name: test.pool, Replicas: 1, PVCTemplates: []PVCTemplate{{test.volume, "fast", test.size}}})
			want := "volume-too-small failed"
			if test.hint == "" {
				want = "ok"
			}
			assertCodes(t, topology, c, "storage-class", test.hint, want)
		})
	}
}

func TestPlatformAdmissionFindings(t *testing.T) {
	t.Parallel()
	const (
		remedy    = "spec.podSecurity: openshift"
		fixedUser = "securityContext: {runAsUser: 999}"
		apart     = "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: zone}]}}, "
		small     = "containers: [{resources: {requests: {cpu: 250m}}}, {resources: {requests: {cpu: 100m}}}]"
	)
	type trial = regions.PodAdmissionResult
	openShift, autopilot := regions.Platform{OpenShift: true}, regions.Platform{Autopilot: true}
	forbidden, denied := trial{Unknown: "forbidden"}, trial{Unknown: "GKE Warden rejected the request", Denied: true}
	for _, test := range []struct {
		name          string
		platform      regions.Platform
		security, pod string
		trial         trial
		hint          string
		want          []string
	}{
		{"not OpenShift", regions.Platform{}, "restricted", fixedUser, trial{}, "", []string{"ok"}},
		{"an administrator", openShift, "restricted", fixedUser, trial{}, remedy, []string{"openshift-fixed-user failed"}},
		{"no dry run", openShift, "", fixedUser, forbidden, remedy, []string{"openshift-fixed-user failed", "warning"}},
		{"SCCs not reviewed", openShift, "", fixedUser, trial{SCCUnknown: true}, remedy, []string{"openshift-fixed-user warning"}},
		{"a granted SCC", openShift, "restricted", fixedUser, trial{SCC: "nonroot-v2"}, "", []string{"ok"}},
		{"a patch sets the user", openShift, "openshift", fixedUser, trial{}, "runAsUser", []string{"openshift-fixed-user failed"}},
		{"the image's user", openShift, "", "", trial{}, remedy, []string{"openshift-unset warning"}},
		{"set for OpenShift", openShift, "openshift", "", trial{}, "", []string{"ok"}},
		{"Autopilot denies", autopilot, "", apart + small, denied, "spec.resources.requests.cpu: 400m", []string{"autopilot-cpu failed"}},
		{"Autopilot, no dry run", autopilot, "", apart + small, forbidden, "cpu: 400m", []string{"autopilot-cpu failed"}},
		{"Autopilot raises the requests", autopilot, "", apart + small, trial{}, "", []string{"ok"}},
		{"Autopilot, no anti-affinity", autopilot, "", small, forbidden, "", []string{"warning"}},
		{"Autopilot, 500m", autopilot, "", apart + strings.Replace(small, "250m", "400m", 1), forbidden, "", []string{"warning"}},
		{"another rule of GKE", autopilot, "", small, denied, "", []string{"admission-denied failed"}},
		{"another policy", regions.Platform{}, "", small, trial{Unknown: "no", Denied: true}, "", []string{"admission-denied warning"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c, topology := newHealthyClusters()[0], newPostgresTopology()
			var object map[string]any
			text := "{kind: StatefulSet, metadata: {name: db}, spec: {template: {spec: {" + test.pod + "}}}}"
			assert.NilError(t, yaml.Unmarshal([]byte(text), &object))
			test.trial.Ref = regions.ObjectRef{Kind: "StatefulSet", Name: "db"}
			c.Resources.Platform, c.Objects, c.Trials = test.platform, []map[string]any{object}, []trial{test.trial}
			topology.Spec.PodSecurity = test.security
			assertCodes(t, topology, c, "pod-security", test.hint, test.want...)
		})
	}
}
