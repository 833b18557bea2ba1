package session

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/fleet"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

const codeDataMoved = "data-volume-changed"

func mustBuild(t *testing.T, topology string, files ...string) *Deployment {
	t.Helper()
	d, err := built(t, topology, files...)
	assert.NilError(t, err)
	return d
}

// simulateDeployed returns simulated clusters that run a deployment, whatever its faults, as if an earlier version had installed it.
func simulateDeployed(t *testing.T, d *Deployment) *fleet.Fleet {
	t.Helper()
	clusters := fleet.New(d.Topology, fleet.Assumptions{Start: time.Unix(1e9, 0), Restart: time.Second})
	in := d.Wanted()
	in.CheckManifests = false
	in = clusters.Observe(in)
	plan := planner.Build(in)
	assert.NilError(t, Runnable(plan))
	assert.NilError(t, clusters.Bring(t.Context(), in, plan))
	return clusters
}

func assertRefusals(t *testing.T, plan *planner.Plan, codes ...string) {
	t.Helper()
	assert.Equal(t, strings.Join(refusalCodes(plan), ","), strings.Join(codes, ","), "%v", plan.Refusals)
}

func TestUpdateThatMovesData(t *testing.T) {
	const mount = container0 + "/volumeMounts/0"
	for profile, cases := range map[string]map[string][]string{
		"cockroachdb": {
			addAt(mount+"/subPath", "data"):                         {codeDataMoved},
			addAt(mount+"/subPathExpr", "$(POD_NAME)"):              {codeDataMoved},
			addAt(mount+"/mountPath", "/cockroach"):                 {codeDataMoved},
			addAt(mount+"/mountPath", "/data"):                      {regions.CodeDataNotOnPVC, codeDataMoved},
			addAt(container0+"/volumeMounts", "[]"):                 {regions.CodeDataNotOnPVC, codeDataMoved},
			addArg("--store=/cockroach/cockroach-data/two"):         nil,
			addAt(mount+"/mountPath", "/cockroach/cockroach-data/"): nil,
			mountEmptyDir("/tmp"):                                   nil,
		},
		"etcd": {
			addArg("--wal-dir=/var/lib/etcd/wal"):           {codeDataMoved},
			addAt(mount+"/mountPath", "/var/lib/etcd/data"): {codeDataMoved},
			addAt(container0+"/volumeMounts/-", "{name: datadir, mountPath: /var/lib/etcd/data/member/wal, subPath: wal}"): {codeDataMoved},
			addAt(mount+"/mountPath", "/var/lib/etcd/data") + addAt(mount+"/subPath", "data"):                              nil,
		},
	} {
		clusters := simulateDeployed(t, mustBuild(t, withPatches(profile)))
		for patch, codes := range cases {
			t.Run(patch, func(t *testing.T) {
				in := clusters.Observe(mustBuild(t, withPatches(profile, patch)).Wanted())
				assertRefusals(t, planner.Build(in), codes...)
				in.SkipDataVolumeChecks = true
				plan := planner.Build(in)
				assertRefusals(t, plan)
				assert.DeepEqual(t, planner.Save(plan, in).Basis.Overrides(), []string{"--skip-data-volume-checks"})
			})
		}
	}
}

// A deployment that has a fault can be updated, scaled, restarted and given another region. Only a second fault is refused.
func TestDeployedFaultStaysOperable(t *testing.T) {
	faults := []string{
		addArg("--store=/mnt/two"), addAt(podSpec+"/topologySpreadConstraints", "[]"),
		claimTemplate("resources: {requests: {storage: 10Gi}}"),
	}
	topology := withPatches("cockroachdb", faults...)
	deployed := mustBuild(t, topology)
	assert.Equal(t, len(deployed.Problems.Warnings()), 4)
	clusters := simulateDeployed(t, deployed)
	plan := func(topology string) *planner.Plan {
		return planner.Build(clusters.Observe(mustBuild(t, topology).Wanted()))
	}
	assert.Assert(t, plan(topology).Empty())
	assertRefusals(t, planner.BuildRestart(clusters.Observe(deployed.Wanted()), planner.Restart{}))
	assertRefusals(t, plan(withPatches("cockroachdb", append(faults, addArg("--store=/mnt/three"))...)), regions.CodeDataNotOnPVC)
	for _, change := range [][2]string{
		{"v25.4.1", "v25.4.2"},
		{"replicas: 3", "replicas: 4"},
		{"regions: [", "regions: [{name: d, clusters: [{name: four, replicas: 3, zones: [d1, d2, d3]}]}, "},
	} {
		changed := plan(strings.Replace(topology, change[0], change[1], 1))
		assertRefusals(t, changed)
		assert.Assert(t, !changed.Empty())
	}
}

func TestFaultOfOneClusterIsNotAllowedInOthers(t *testing.T) {
	inOne := strings.Replace(withPatches("etcd"), "name: one,", "name: one, patches: [{target: {kind: StatefulSet}, path: p.yaml}],", 1)
	clusters := simulateDeployed(t, mustBuild(t, inOne, "p.yaml", addArg("--unsafe-no-fsync")))
	in := clusters.Observe(mustBuild(t, withPatches("etcd", addArg("--unsafe-no-fsync"))).Wanted())
	plan := planner.Build(in)
	assertRefusals(t, plan, regions.CodeUnsafeFlag)
	assert.Equal(t, len(plan.Refusals), 2)
	in.GoesBack = true // a rollback may restore a fault that ran before
	assertRefusals(t, planner.Build(in))
}

func TestNoReplicaStartsWithADestructiveFlag(t *testing.T) {
	dynamic := func(patches ...string) string { return withPatches("etcd", patches...) + "  membership: dynamic\n" }
	flagged := dynamic(addArg("--force-new-cluster"))
	deployed := mustBuild(t, flagged)
	clusters := simulateDeployed(t, deployed)
	plan := func(topology string) *planner.Plan {
		return planner.Build(clusters.Observe(mustBuild(t, topology).Wanted()))
	}
	assertRefusals(t, plan(flagged))
	assertRefusals(t, plan(strings.Replace(flagged, "v3.6.16", "v3.6.17", 1)), regions.CodeDestructiveFlag)
	assertRefusals(t, plan(strings.Replace(flagged, "replicas: 1", "replicas: 2", 2)), regions.CodeDestructiveFlag)
	// A restart uses the running template, so it is refused even after the flag has been removed from the topology.
	corrected := clusters.Observe(mustBuild(t, dynamic()).Wanted())
	assertRefusals(t, planner.BuildRestart(corrected, planner.Restart{}), regions.CodeDestructiveFlag)
	_, replacement := clusters.Replace(deployed.Wanted(), regions.ReplicaID{Cluster: "one", Pool: "db"})
	assertRefusals(t, replacement, regions.CodeDestructiveFlag)

	removal := planner.Build(corrected)
	assertRefusals(t, removal)
	assert.NilError(t, clusters.Run(t.Context(), corrected, removal, "remove", func(rollout.Event) {}))
	assertRefusals(t, planner.BuildRestart(clusters.Observe(corrected), planner.Restart{}))
}

// ownBase builds a user-provided base with one container, or more after a comma. Its PVC is named data.
func ownBase(t *testing.T, profile, container, kustomization string) *Deployment {
	t.Helper()
	topology := strings.NewReplacer("BASE", "./base", "generic", profile).Replace(ownStore)
	if profile != "generic" {
		topology += "  tls: {mode: disabled}\n  locality: {zone: none}\n  image: example.com/db:v3.6.16\n  container: db\n" +
			"  dns: {zone: db.example.com}\n  advertised: '{pod}.db.{namespace}.svc.{domain}'\n"
	}
	set := strings.Replace(ownSet, `{containers: [{name: db, image: "example.com/db:1"}]}`,
		`{volumes: [{name: tmp, emptyDir: {}}, {name: config, configMap: {name: config}}], `+
			`containers: [{name: db, image: "example.com/db:1", `+container+"}]}\n"+
			"  volumeClaimTemplates: [{metadata: {name: data}, spec: {resources: {requests: {storage: 1Gi}}}}]", 1)
	topology = strings.Replace(topology, "replicas: 1}]}]", "replicas: 3}]}]", 1)
	return mustBuild(t, topology, "base/db.yaml", set, "base/kustomization.yaml", "resources: [db.yaml]\n"+kustomization)
}

func TestEveryPVCMountCountsWithoutKnownDirectories(t *testing.T) {
	const data = "{name: data, mountPath: /data}"
	const backup = "}, {name: backup, image: 'backup:1', volumeMounts: [{name: data, mountPath: /in}]"
	clusters := simulateDeployed(t, ownBase(t, "generic", "volumeMounts: ["+data+"]"+backup, ""))
	for container, codes := range map[string][]string{
		"volumeMounts: [{name: data, mountPath: /var/data}]" + backup:                 {codeDataMoved},
		"volumeMounts: [{name: data, mountPath: /data, subPath: db}]" + backup:        {codeDataMoved},
		"volumeMounts: [{name: tmp, mountPath: /data}]" + backup:                      {codeDataMoved},
		"volumeMounts: []" + backup:                                                   {codeDataMoved},
		"volumeMounts: [" + data + ", {name: tmp, mountPath: /data/db}]" + backup:     {codeDataMoved},
		"volumeMounts: [" + data + "]" + strings.Replace(backup, "/in", "/source", 1): {codeDataMoved},
		"volumeMounts: [{name: tmp, mountPath: /tmp}, " + data + "]" + backup:         nil,
		"volumeMounts: [" + data + "]":                                                nil,
	} {
		t.Run(container, func(t *testing.T) {
			assertRefusals(t, planner.Build(clusters.Observe(ownBase(t, "generic", container, "").Wanted())), codes...)
		})
	}
}

const (
	etcdMounts = "volumeMounts: [{name: data, mountPath: /data}, {name: config, mountPath: /etc/etcd}], "
	etcdStart  = "exec etcd --initial-advertise-peer-urls=http://$HOSTNAME.db.db.svc.cluster.local:2380"
)

func etcdScript(script string) string { return etcdMounts + "command: [sh, -c, '" + script + "']" }

func configMap(literal string) string {
	return "configMapGenerator: [{name: config, literals: [\"" + literal + "\"]}]\n"
}

func TestFaultsInScriptsAndConfigMaps(t *testing.T) {
	const envFrom, dataDir = ", envFrom: [{configMapRef: {name: config}}]", " --data-dir /data/etcd"
	fromFile := etcdScript("exec etcd --config-file=/etc/etcd/etcd.yaml")
	for name, test := range map[string]struct{ container, kustomization, code string }{
		"script":                {etcdScript(etcdStart + dataDir), "", ""},
		"directory in a script": {etcdScript("D=/var/etcd; " + etcdStart + " --data-dir $D"), "", regions.CodeDataNotOnPVC},
		"unknown directory":     {etcdScript(etcdStart + " --data-dir $(cat /etc/dir)"), "", ""},
		"no directory, no PVC": {
			"command: [sh, -c, '" + etcdStart + "']}, {name: other, image: 'a:1', volumeMounts: [{name: data, mountPath: /data}]", "",
			regions.CodeDataNotOnPVC,
		},
		"directory from envFrom": {etcdScript(etcdStart) + envFrom, configMap("ETCD_DATA_DIR=/var/etcd"), regions.CodeDataNotOnPVC},
		"conflict from envFrom": {
			etcdScript(etcdStart+dataDir) + envFrom, configMap("ETCD_DATA_DIR=/data"),
			regions.CodeFlagAndVariable,
		},
		"variable unset": {
			etcdScript("unset ETCD_DATA_DIR; "+etcdStart+dataDir) + envFrom,
			configMap("ETCD_DATA_DIR=/data"), "",
		},
		"variable not exported":       {etcdScript("ETCD_DATA_DIR=/data; " + etcdStart + " --data-dir $ETCD_DATA_DIR"), "", ""},
		"variable exported":           {etcdScript("export ETCD_DATA_DIR=/data; " + etcdStart + dataDir), "", regions.CodeFlagAndVariable},
		"inline variable":             {etcdScript("ETCD_FORCE_NEW_CLUSTER=true " + etcdStart + dataDir), "", regions.CodeDestructiveFlag},
		"env command":                 {etcdScript("exec env ETCD_FORCE_NEW_CLUSTER=1 etcd" + dataDir), "", regions.CodeDestructiveFlag},
		"variable of another program": {etcdScript("ETCD_DATA_DIR=/x prepare; " + etcdStart + dataDir), "", ""},
		"default directory":           {etcdScript(etcdStart) + ", workingDir: /tmp", "", regions.CodeDataNotOnPVC},
		"default directory after cd":  {etcdScript("cd /data && "+etcdStart) + ", workingDir: /tmp", "", ""},
		"flag in one branch": {
			etcdScript("if [ -f /data/recover ]; then " + etcdStart + dataDir + " --force-new-cluster; fi; " + etcdStart + dataDir), "",
			regions.CodeUnsafeFlag,
		},
		"file":              {fromFile, configMap("etcd.yaml=data-dir: /data/etcd"), ""},
		"directory in file": {fromFile, configMap("etcd.yaml=data-dir: /var/etcd"), regions.CodeDataNotOnPVC},
		"flag in file":      {fromFile, configMap("etcd.yaml={data-dir: /data, force-new-cluster: true}"), regions.CodeDestructiveFlag},
	} {
		t.Run(name, func(t *testing.T) {
			var codes []string
			for _, w := range ownBase(t, "etcd", test.container, test.kustomization).findings {
				assert.Equal(t, w.Severity, regions.SeverityWarning)
				assert.Equal(t, w.Path, "spec.base")
				codes = append(codes, w.Code)
			}
			assert.Equal(t, strings.Join(codes, ","), test.code)
		})
	}
}

// The data directory may come from a generated ConfigMap, whose previous version is no longer in the overlay.
func TestDataDirectoryInAConfigMap(t *testing.T) {
	container := etcdScript(etcdStart) + ", envFrom: [{configMapRef: {name: config}}]"
	for _, options := range []string{"", "generatorOptions: {disableNameSuffixHash: true}\n"} {
		with := func(literals string) *Deployment { return ownBase(t, "etcd", container, configMap(literals)+options) }
		clusters := simulateDeployed(t, with("ETCD_DATA_DIR=/data/etcd"))
		in := clusters.Observe(with("ETCD_DATA_DIR=/data/other").Wanted())
		assertRefusals(t, planner.Build(in), codeDataMoved)
		assert.Equal(t, len(planner.ConfigMapsToRead(in)["c"]) == 1, options == "")
		assertRefusals(t, planner.Build(clusters.Observe(with(`ETCD_DATA_DIR=/data/etcd", "ETCD_LOG_LEVEL=warn`).Wanted())))
	}
}

func TestDataMovesNextToUnknownSettings(t *testing.T) {
	const secret, dataDir = ", envFrom: [{secretRef: {name: external}}]", " --data-dir /data/etcd"
	const store = "volumeMounts: [{name: data, mountPath: /cockroach/cockroach-data}], command: [sh, -c, '%s']"
	const start = "exec /cockroach/cockroach start --advertise-host $(hostname -f) $EXTRA"
	const initial = "}], initContainers: [{name: init, image: 'init:1', volumeMounts: [{name: data, mountPath: /data}]"
	const byVariable = "volumeMounts: [{name: data, mountPath: /data, subPathExpr: $(DIR)}], envFrom: [{configMapRef: {name: config}}]"
	etcd := func(script string) *Deployment { return ownBase(t, "etcd", etcdScript(etcdStart+script)+secret, "") }
	crdb := func(script string) *Deployment { return ownBase(t, "cockroachdb", fmt.Sprintf(store, script), "") }
	renamed := func(mount string) *Deployment {
		patch := `patches: [{target: {kind: StatefulSet}, patch: "- {op: replace, path: ` + container0 + `/name, value: server}"}]`
		return ownBase(t, "generic", "volumeMounts: ["+mount+"]"+initial, patch)
	}
	generic := ownBase(t, "generic", "volumeMounts: [{name: data, mountPath: /data}]"+initial, "")
	for name, test := range map[string]struct {
		before, after *Deployment
		moves         bool
	}{
		"WAL flag removed":       {etcd(dataDir + " --wal-dir /data/wal"), etcd(dataDir), true},
		"data flag removed":      {etcd(dataDir), etcd(""), true},
		"unreadable file":        {etcd(dataDir), etcd(dataDir + " --config-file /unknown.yaml"), true},
		"default follows name":   {etcd(" --name a$HOSTNAME"), etcd(" --name b$HOSTNAME"), true},
		"another flag":           {etcd(dataDir), etcd(dataDir + " --log-level warn"), false},
		"default store replaced": {crdb(start), crdb(start + " --store /cockroach/cockroach-data/new"), true},
		"cd to the same place":   {crdb(start), crdb("cd /cockroach && " + start), false},
		"renamed":                {generic, renamed("{name: data, mountPath: /data}"), false},
		"renamed with a subPath": {generic, renamed("{name: data, mountPath: /data, subPath: db}"), true},
		"subPathExpr": {
			ownBase(t, "generic", byVariable, configMap("DIR=a")), ownBase(t, "generic", byVariable, configMap("DIR=b")), true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			plan := planner.Build(simulateDeployed(t, test.before).Observe(test.after.Wanted()))
			assert.Equal(t, strings.Join(refusalCodes(plan), ","), map[bool]string{true: codeDataMoved}[test.moves], "%v", plan.Refusals)
		})
	}
}

func TestStorageOverrideAndChangesOfTheTopology(t *testing.T) {
	size := addAt("/spec/volumeClaimTemplates/0/spec/resources/requests/storage", "150Gi")
	clusters := simulateDeployed(t, mustBuild(t, withPatches("etcd")))
	both := strings.Replace(withPatches("etcd", size), "100Gi", "200Gi", 1)
	assertRefusals(t, planner.Build(clusters.Observe(mustBuild(t, both).Wanted())), regions.CodeStorageOverridden)

	// With one replica in three zones, two StatefulSets of the patched cluster have none.
	perZone := strings.Replace(withPatches("etcd"), "name: one,", "name: one, patches: [{target: {kind: StatefulSet}, path: p.yaml}],", 1)
	deployed := mustBuild(t, perZone+"  locality: {zone: statefulSetPerZone}\n", "p.yaml", size)
	assertRefusals(t, planner.Build(simulateDeployed(t, deployed).Observe(deployed.Wanted())))
}

func TestRollbackOfExpansionReportsNoStorageOverride(t *testing.T) {
	expanded := mustBuild(t, strings.Replace(withPatches("etcd"), "100Gi", "200Gi", 1))
	in := simulateDeployed(t, expanded).Observe(mustBuild(t, withPatches("etcd")).Wanted())
	in.GoesBack = true
	notes := strings.Join(planner.Build(in).Notes, "\n")
	assert.Check(t, strings.Contains(notes, "200Gi") && !strings.Contains(notes, regions.CodeStorageOverridden), notes)
}
