package session

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/simulator"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const codeDataMoved = "data-volume-changed"

func mustBuildDeployment(t *testing.T, topology string, files ...string) *Deployment {
	t.Helper()
	d, err := buildDeployment(t, topology, files...)
	assert.NilError(t, err)
	return d
}

// simulateDeployed returns simulated clusters that run a deployment, whatever its faults, as if an earlier version had installed it.
func simulateDeployed(t *testing.T, d *Deployment) *simulator.Simulator {
	t.Helper()
	clusters := simulator.New(d.Topology, simulator.Assumptions{Start: time.Unix(1e9, 0), Restart: time.Second})
	in := d.OfflinePlanInput()
	in.CheckManifests = false
	in = clusters.Observe(in)
	plan := planner.Build(in)
	assert.NilError(t, CheckPlanRunnable(plan))
	assert.NilError(t, clusters.RunSetup(t.Context(), in, plan))
	return clusters
}

func assertRefusals(t *testing.T, plan *planner.Plan, codes ...string) {
	t.Helper()
	assert.Equal(t, strings.Join(refusalCodes(plan), ","), strings.Join(codes, ","), "%v", plan.Refusals)
}

func TestUpdateThatMovesDataIsRefused(t *testing.T) {
	const mount = firstContainerPath + "/volumeMounts/0"
	for profile, cases := range sampling.Map(t, 1, map[string]map[string][]string{
		"cockroachdb": {
			jsonPatchAdd(mount+"/subPath", "data"):                         {codeDataMoved},
			jsonPatchAdd(mount+"/subPathExpr", "$(POD_NAME)"):              {codeDataMoved},
			jsonPatchAdd(mount+"/mountPath", "/cockroach"):                 {codeDataMoved},
			jsonPatchAdd(mount+"/mountPath", "/data"):                      {load.CodeDataNotOnPVC, codeDataMoved},
			jsonPatchAdd(firstContainerPath+"/volumeMounts", "[]"):         {load.CodeDataNotOnPVC, codeDataMoved},
			addArgPatch("--store=/cockroach/cockroach-data/two"):           nil,
			jsonPatchAdd(mount+"/mountPath", "/cockroach/cockroach-data/"): nil,
			mountEmptyDirPatch("/tmp"):                                     nil,
		},
		"etcd": {
			addArgPatch("--wal-dir=/var/lib/etcd/wal"):             {codeDataMoved},
			jsonPatchAdd(mount+"/mountPath", "/var/lib/etcd/data"): {codeDataMoved},
			jsonPatchAdd(firstContainerPath+"/volumeMounts/-", "{name: datadir, mountPath: /var/lib/etcd/data/member/wal, subPath: "+
				"wal}"): {codeDataMoved, load.CodeMountInDataDirectory},
			jsonPatchAdd(mount+"/mountPath", "/var/lib/etcd/data") + jsonPatchAdd(mount+"/subPath",
				"data"): nil,
		},
	}) {
		clusters := simulateDeployed(t, mustBuildDeployment(t, topologyWithPatches(profile)))
		for patch, codes := range cases {
			t.Run(patch, func(t *testing.T) {
				in := clusters.Observe(mustBuildDeployment(t, topologyWithPatches(profile, patch)).OfflinePlanInput())
				assertRefusals(t, planner.Build(in), codes...)
				in.SkipDataVolumeChecks = true
				plan := planner.Build(in)
				// The flag permits a move. It does not permit a mount that prevents a replica from being initialised.
				assertRefusals(t, plan, lists.Filter(codes, func(code string) bool { return code == load.CodeMountInDataDirectory })...)
				assert.DeepEqual(t, planner.Save(plan, in).Baseline.OverrideFlags(), []string{"--skip-data-volume-checks"})
			})
		}
	}
}

// A deployment that has a fault can be updated, scaled, restarted and given another region. Only a second fault is refused.
func TestExistingManifestFaultDoesNotBlockOperations(t *testing.T) {
	faults := []string{
		addArgPatch("--store=/mnt/two"), jsonPatchAdd(podSpecPath+"/topologySpreadConstraints", "[]"),
		volumeClaimTemplatePatch("resources: {requests: {storage: 10Gi}}"),
	}
	topology := topologyWithPatches("cockroachdb", faults...)
	deployed := mustBuildDeployment(t, topology)
	assert.Equal(t, len(deployed.Problems.Warnings()), 4)
	clusters := simulateDeployed(t, deployed)
	plan := func(topology string) *planner.Plan {
		return planner.Build(clusters.Observe(mustBuildDeployment(t, topology).OfflinePlanInput()))
	}
	assert.Assert(t, plan(topology).Empty())
	assertRefusals(t, planner.BuildRestart(clusters.Observe(deployed.OfflinePlanInput()), planner.Restart{}))
	assertRefusals(t, plan(topologyWithPatches("cockroachdb", append(faults, addArgPatch("--store=/mnt/three"))...)),
		load.CodeDataNotOnPVC)
	for _, change := range sampling.Subset(t, 2, [][2]string{
		{"v25.4.1", "v25.4.2"},
		{"replicas: 3", "replicas: 4"},
		{"regions: [", "regions: [{name: d, clusters: [{name: four, replicas: 3, zones: [d1, d2, d3]}]}, "},
	}) {
		changed := plan(strings.Replace(topology, change[0], change[1], 1))
		assertRefusals(t, changed)
		assert.Assert(t, !changed.Empty())
	}
}

func TestManifestFaultCannotSpreadToOtherClusters(t *testing.T) {
	inOne := strings.Replace(topologyWithPatches("etcd"), "name: one,", "name: one, patches: [{target: {kind: StatefulSet}, path: "+
		"p.yaml}],", 1)
	clusters := simulateDeployed(t, mustBuildDeployment(t, inOne, "p.yaml", addArgPatch("--unsafe-no-fsync")))
	in := clusters.Observe(mustBuildDeployment(t, topologyWithPatches("etcd", addArgPatch("--unsafe-no-fsync"))).OfflinePlanInput())
	plan := planner.Build(in)
	assertRefusals(t, plan, load.CodeUnsafeFlag)
	assert.Equal(t, len(plan.Refusals), 2)
	in.IsRollback = true // a rollback may restore a fault that ran before
	assertRefusals(t, planner.Build(in))
}

func TestNoReplicaStartsWithADestructiveFlag(t *testing.T) {
	dynamic := func(patches ...string) string {
		return topologyWithPatches("etcd", patches...) + "  membership: dynamic\n"
	}
	flagged := dynamic(addArgPatch("--force-new-cluster"))
	deployed := mustBuildDeployment(t, flagged)
	clusters := simulateDeployed(t, deployed)
	plan := func(topology string) *planner.Plan {
		return planner.Build(clusters.Observe(mustBuildDeployment(t, topology).OfflinePlanInput()))
	}
	assertRefusals(t, plan(flagged))
	assertRefusals(t, plan(strings.Replace(flagged, "v3.6.16", "v3.6.17", 1)), load.CodeDestructiveFlag)
	assertRefusals(t, plan(strings.Replace(flagged, "replicas: 1", "replicas: 2", 2)), load.CodeDestructiveFlag)
	// A restart uses the running template, so it is refused even after the flag has been removed from the topology.
	corrected := clusters.Observe(mustBuildDeployment(t, dynamic()).OfflinePlanInput())
	assertRefusals(t, planner.BuildRestart(corrected, planner.Restart{}), load.CodeDestructiveFlag)
	_, replacement := clusters.Replace(deployed.OfflinePlanInput(), regions.ReplicaID{Cluster: "one", Pool: "db"})
	assertRefusals(t, replacement, load.CodeDestructiveFlag)

	removal := planner.Build(corrected)
	assertRefusals(t, removal)
	assert.NilError(t, clusters.Run(t.Context(), corrected, removal, "remove", func(rollout.Event) {}))
	assertRefusals(t, planner.BuildRestart(clusters.Observe(corrected), planner.Restart{}))
}

// buildWithCustomBase builds a user-provided base with one container, or more after a comma. Its PVC is named data.
func buildWithCustomBase(t *testing.T, profile, container, kustomization string) *Deployment {
	t.Helper()
	topology := strings.NewReplacer("BASE", "./base", "generic", profile).Replace(customBaseTopologyYAML)
	if profile != "generic" {
		topology += "  tls: {mode: disabled}\n  locality: {zone: none}\n  image: example.com/db:v3.6.16\n  container: db\n" +
			"  dns: {zone: db.example.com}\n  advertised: '{pod}.db.{namespace}.svc.{domain}'\n"
	}
	set := strings.Replace(statefulSetYAML, `{containers: [{name: db, image: "example.com/db:1"}]}`,
		`{volumes: [{name: tmp, emptyDir: {}}, {name: config, configMap: {name: config}}], `+
			`containers: [{name: db, image: "example.com/db:1", `+container+"}]}\n"+
			"  volumeClaimTemplates: [{metadata: {name: data}, spec: {resources: {requests: {storage: 1Gi}}}}]", 1)
	topology = strings.Replace(topology, "replicas: 1}]}]", "replicas: 3}]}]", 1)
	return mustBuildDeployment(t, topology, "base/db.yaml", set, "base/kustomization.yaml", "resources: [db.yaml]\n"+kustomization)
}

func TestGenericProfileTreatsEveryPVCMountAsData(t *testing.T) {
	const data = "{name: data, mountPath: /data}"
	const backup = "}, {name: backup, image: 'backup:1', volumeMounts: [{name: data, mountPath: /in}]"
	clusters := simulateDeployed(t, buildWithCustomBase(t, "generic", "volumeMounts: ["+data+"]"+backup, ""))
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
			assertRefusals(t, planner.Build(clusters.Observe(buildWithCustomBase(t, "generic", container, "").OfflinePlanInput())),
				codes...)
		})
	}
}

const (
	etcdMounts       = "volumeMounts: [{name: data, mountPath: /data}, {name: config, mountPath: /etc/etcd}], "
	etcdStartCommand = "exec etcd --initial-advertise-peer-urls=http://$HOSTNAME.db.db.svc.cluster.local:2380"
)

func etcdContainerWithScript(script string) string {
	return etcdMounts + "command: [sh, -c, '" + script + "']"
}

func configMapGeneratorYAML(literal string) string {
	return "configMapGenerator: [{name: config, literals: [\"" + literal + "\"]}]\n"
}

func TestManifestFaultsInScriptsAndConfigMaps(t *testing.T) {
	const envFrom, dataDir = ", envFrom: [{configMapRef: {name: config}}]", " --data-dir /data/etcd"
	fromFile := etcdContainerWithScript("exec etcd --config-file=/etc/etcd/etcd.yaml")
	for name, test := range map[string]struct{ container, kustomization, code string }{
		"script": {etcdContainerWithScript(etcdStartCommand + dataDir), "", ""},
		"directory in a script": {
			etcdContainerWithScript("D=/var/etcd; " + etcdStartCommand + " --data-dir $D"), "",
			load.CodeDataNotOnPVC,
		},
		"unknown directory": {etcdContainerWithScript(etcdStartCommand + " --data-dir $(cat /etc/dir)"), "", ""},
		"no directory, no PVC": {
			"command: [sh, -c, '" + etcdStartCommand + "']}, {name: other, image: 'a:1', volumeMounts: [{name: data, mountPath: " +
				"/data}]", "",
			load.CodeDataNotOnPVC,
		},
		"directory from envFrom": {
			etcdContainerWithScript(etcdStartCommand) + envFrom,
			configMapGeneratorYAML("ETCD_DATA_DIR=/var/etcd"), load.CodeDataNotOnPVC,
		},
		"conflict from envFrom": {
			etcdContainerWithScript(etcdStartCommand+dataDir) + envFrom, configMapGeneratorYAML("ETCD_DATA_DIR=/data"),
			load.CodeFlagAndVariable,
		},
		"variable unset": {
			etcdContainerWithScript("unset ETCD_DATA_DIR; "+etcdStartCommand+dataDir) + envFrom,
			configMapGeneratorYAML("ETCD_DATA_DIR=/data"), "",
		},
		"variable not exported": {etcdContainerWithScript("ETCD_DATA_DIR=/data; " + etcdStartCommand +
			" --data-dir $ETCD_DATA_DIR"), "", ""},
		"variable exported": {
			etcdContainerWithScript("export ETCD_DATA_DIR=/data; " + etcdStartCommand + dataDir), "",
			load.CodeFlagAndVariable,
		},
		"inline variable": {
			etcdContainerWithScript("ETCD_FORCE_NEW_CLUSTER=true " + etcdStartCommand + dataDir), "",
			load.CodeDestructiveFlag,
		},
		"env command": {
			etcdContainerWithScript("exec env ETCD_FORCE_NEW_CLUSTER=1 etcd" + dataDir), "",
			load.CodeDestructiveFlag,
		},
		"variable of another program": {etcdContainerWithScript("ETCD_DATA_DIR=/x prepare; " + etcdStartCommand + dataDir), "", ""},
		"default directory":           {etcdContainerWithScript(etcdStartCommand) + ", workingDir: /tmp", "", load.CodeDataNotOnPVC},
		"default directory after cd":  {etcdContainerWithScript("cd /data && "+etcdStartCommand) + ", workingDir: /tmp", "", ""},
		"flag in one branch": {
			etcdContainerWithScript("if [ -f /data/recover ]; then " + etcdStartCommand + dataDir + " --force-new-cluster; fi; " +
				etcdStartCommand + dataDir), "",
			load.CodeUnsafeFlag,
		},
		"file":              {fromFile, configMapGeneratorYAML("etcd.yaml=data-dir: /data/etcd"), ""},
		"directory in file": {fromFile, configMapGeneratorYAML("etcd.yaml=data-dir: /var/etcd"), load.CodeDataNotOnPVC},
		"flag in file": {
			fromFile, configMapGeneratorYAML("etcd.yaml={data-dir: /data, force-new-cluster: true}"),
			load.CodeDestructiveFlag,
		},
	} {
		t.Run(name, func(t *testing.T) {
			var codes []string
			for _, w := range buildWithCustomBase(t, "etcd", test.container, test.kustomization).findings {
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
	container := etcdContainerWithScript(etcdStartCommand) + ", envFrom: [{configMapRef: {name: config}}]"
	for _, options := range []string{"", "generatorOptions: {disableNameSuffixHash: true}\n"} {
		with := func(literals string) *Deployment {
			return buildWithCustomBase(t, "etcd", container, configMapGeneratorYAML(literals)+options)
		}
		clusters := simulateDeployed(t, with("ETCD_DATA_DIR=/data/etcd"))
		in := clusters.Observe(with("ETCD_DATA_DIR=/data/other").OfflinePlanInput())
		assertRefusals(t, planner.Build(in), codeDataMoved)
		assert.Equal(t, len(planner.ConfigMapsToRead(in)["c"]) == 1, options == "")
		assertRefusals(t, planner.Build(clusters.Observe(with(`ETCD_DATA_DIR=/data/etcd", "ETCD_LOG_LEVEL=warn`).OfflinePlanInput())))
	}
}

func TestDataMoveIsDetectedDespiteUnreadableSettings(t *testing.T) {
	const secret, dataDir = ", envFrom: [{secretRef: {name: external}}]", " --data-dir /data/etcd"
	const store = "volumeMounts: [{name: data, mountPath: /cockroach/cockroach-data}], command: [sh, -c, '%s']"
	const start = "exec /cockroach/cockroach start --advertise-host $(hostname -f) $EXTRA"
	const initial = "}], initContainers: [{name: init, image: 'init:1', volumeMounts: [{name: data, mountPath: /data}]"
	const byVariable = "volumeMounts: [{name: data, mountPath: /data, subPathExpr: $(DIR)}], envFrom: [{configMapRef: {name: config}}]"
	etcd := func(script string) *Deployment {
		return buildWithCustomBase(t, "etcd", etcdContainerWithScript(etcdStartCommand+script)+secret, "")
	}
	crdb := func(script string) *Deployment {
		return buildWithCustomBase(t, "cockroachdb", fmt.Sprintf(store, script), "")
	}
	renamed := func(mount string) *Deployment {
		patch := `patches: [{target: {kind: StatefulSet}, patch: "- {op: replace, path: ` + firstContainerPath + `/name, value: server}"}]`
		return buildWithCustomBase(t, "generic", "volumeMounts: ["+mount+"]"+initial, patch)
	}
	generic := buildWithCustomBase(t, "generic", "volumeMounts: [{name: data, mountPath: /data}]"+initial, "")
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
			buildWithCustomBase(t, "generic", byVariable, configMapGeneratorYAML("DIR=a")), buildWithCustomBase(t, "generic",
				byVariable, configMapGeneratorYAML("DIR=b")), true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			plan := planner.Build(simulateDeployed(t, test.before).Observe(test.after.OfflinePlanInput()))
			assert.Equal(t, strings.Join(refusalCodes(plan), ","), map[bool]string{true: codeDataMoved}[test.moves], "%v", plan.Refusals)
		})
	}
}

func TestStoragePatchIsRefusedOnlyWhenNew(t *testing.T) {
	size := jsonPatchAdd("/spec/volumeClaimTemplates/0/spec/resources/requests/storage", "150Gi")
	clusters := simulateDeployed(t, mustBuildDeployment(t, topologyWithPatches("etcd")))
	both := strings.Replace(topologyWithPatches("etcd", size), "100Gi", "200Gi", 1)
	assertRefusals(t, planner.Build(clusters.Observe(mustBuildDeployment(t, both).OfflinePlanInput())), load.CodeStorageOverridden)

	// With one replica in three zones, two StatefulSets of the patched cluster have none.
	perZone := strings.Replace(topologyWithPatches("etcd"), "name: one,", "name: one, patches: [{target: {kind: StatefulSet}, path: "+
		"p.yaml}],", 1)
	deployed := mustBuildDeployment(t, perZone+"  locality: {zone: statefulSetPerZone}\n", "p.yaml", size)
	assertRefusals(t, planner.Build(simulateDeployed(t, deployed).Observe(deployed.OfflinePlanInput())))
}

func TestRollbackOfExpansionReportsNoStorageOverride(t *testing.T) {
	expanded := mustBuildDeployment(t, strings.Replace(topologyWithPatches("etcd"), "100Gi", "200Gi", 1))
	in := simulateDeployed(t, expanded).Observe(mustBuildDeployment(t, topologyWithPatches("etcd")).OfflinePlanInput())
	in.IsRollback = true
	notes := strings.Join(planner.Build(in).Notes, "\n")
	assert.Check(t, strings.Contains(notes, "200Gi") && !strings.Contains(notes, load.CodeStorageOverridden), notes)
}
