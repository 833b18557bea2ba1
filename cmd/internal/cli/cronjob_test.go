package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/lists"
)

const (
	scheduledTopology = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: ledger}
spec:
  profile: etcd
  image: registry.example.com/etcd:v3.6.16
  helperImage: registry.example.com/quorate:1
  storage: {size: 10Gi, className: fast}
  resources: {requests: {cpu: 1, memory: 1Gi}}
  survive: {failure: region, whileUpdating: none}
  dns: {zone: ledger.example.com, authorities: ["127.0.0.1:53"]}
  regions:
    - {name: east, clusters: [{name: e1, replicas: 1, zones: [a]}]}
    - {name: west, clusters: [{name: w1, replicas: 1, zones: [b]}]}
    - {name: north, clusters: [{name: n1, replicas: 1, zones: [c]}]}
`
	scheduledComponent = "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n"
	scheduleCerts      = "certs schedule"
	scheduleDrill      = "drill schedule region-loss --lose east"
	scheduleBackup     = "backup schedule --uploader DIR/uploader.yaml"
)

type printedSchedule struct {
	code           int
	stdout, stderr string
	jobs           []batchv1.CronJob
}

func (p printedSchedule) pod(i int) corev1.PodSpec {
	return p.jobs[i].Spec.JobTemplate.Spec.Template.Spec
}

// printSchedule runs a command next to the files, which alternate between names and contents.
func printSchedule(t *testing.T, command, topology string, files ...string) printedSchedule {
	t.Helper()
	dir := t.TempDir()
	for file := range slices.Chunk(append([]string{"prod.yaml", topology, "uploader.yaml", "containers: [{image: up:1}]"}, files...), 2) {
		assert.NilError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, file[0])), 0o700))
		assert.NilError(t, os.WriteFile(filepath.Join(dir, file[0]), []byte(file[1]), 0o600))
	}
	var stdout, stderr bytes.Buffer
	p := &process{in: strings.NewReader(""), out: &stdout, err: &stderr, env: func(string) string { return "" }, now: time.Now}
	args := lists.Map(strings.Fields(command+" --cron @daily --image q:1 -f DIR/prod.yaml"),
		func(arg string) string { return strings.Replace(arg, "DIR", dir, 1) })
	out := printedSchedule{code: p.runCommandLine(t.Context(), args), stdout: stdout.String(), stderr: stderr.String()}
	for document := range strings.SplitSeq(out.stdout, "\n---\n") {
		if strings.Contains(document, "\nkind: CronJob\n") {
			var job batchv1.CronJob
			assert.NilError(t, yaml.UnmarshalStrict([]byte(document), &job))
			out.jobs = append(out.jobs, job)
		}
	}
	return out
}

func withRFC2136(key string) string {
	return strings.Replace(scheduledTopology, `authorities: [`, `publish: [{rfc2136: {server: "127.0.0.1:53", keyName: k, `+key+
		`}}], authorities: [`, 1)
}

func TestScheduleRefusesWhatItsJobCannotHave(t *testing.T) {
	const secret = "c2VjcmV0LXRoYXQtbXVzdC1ub3QtYmUtcHJpbnRlZC1hbnl3aGVyZQ=="
	const kustomization, withPart = "part/kustomization.yaml", scheduledTopology + "  components: [part]\n"
	const secretObject = "{apiVersion: v1, kind: Secret, metadata: {name: s}, data: {k: " + secret + "}}"
	generate := func(file string) string {
		return scheduledComponent + "configMapGenerator: [{name: c, files: [" + file + "]}]"
	}
	withPatch := scheduledTopology + "  patches: [{path: p.yaml, target: {kind: StatefulSet}}]\n"
	addVariable := func(name, value string) []string {
		const add = "- op: add\n  path: /spec/template/spec/containers/0/env/-\n"
		return []string{"p.yaml", add + "  value: {name: " + name + ", value: " + value + "}"}
	}
	for name, tt := range map[string]struct {
		command, topology, cause string
		files                    []string
	}{
		"generator": {scheduleCerts, withPart, kustomization, []string{
			kustomization, scheduledComponent + "secretGenerator: [{name: s, envs: [s.env]}]", "part/s.env", "K=" + secret,
		}},
		"Secret": {scheduleDrill, withPart, "part/s.yaml", []string{
			kustomization, scheduledComponent + "resources: [s.yaml]", "part/s.yaml", secretObject,
		}},
		"deleted Secret": {
			scheduleCerts, withPart + "  patches: [{patch: '{$patch: delete, apiVersion: v1, kind: Secret, metadata: {name: s}}'}]\n",
			"part/s.yaml",
			[]string{kustomization, scheduledComponent + "resources: [s.yaml]", "part/s.yaml", secretObject},
		},
		"patched Secret": {
			scheduleCerts, withPart + "  patches: [{path: p.yaml, target: {name: filled}}]\n", "filled", []string{
				kustomization, scheduledComponent + "resources: [s.yaml]", "p.yaml", "- {op: add, path: /data, value: {k: " + secret + "}}",
				"part/s.yaml", "{apiVersion: v1, kind: Secret, metadata: {name: filled}}",
			},
		},
		"private key": {scheduleCerts, withPart, "part/tls.key", []string{
			kustomization, generate("tls.key"), "part/tls.key", "-----BEGIN EC PRIVATE KEY-----\n" + secret + "\n",
		}},
		"too large for client-side apply": {scheduleCerts, withPart, "--topology-in-image", []string{
			kustomization, generate("a"), "part/a", strings.Repeat("<", 50_000), // < takes six bytes in JSON
		}},
		"leading slash":     {scheduleDrill, withPatch, "ACCESS_KEY", addVariable("AWS_SECRET_ACCESS_KEY", "/"+secret)},
		"literal password":  {scheduleCerts, withPatch, "PGPASSWORD", addVariable("PGPASSWORD", secret)},
		"storage key":       {scheduleCerts, withPatch, "AZURE_KEY", addVariable("PGBACKREST_REPO1_AZURE_KEY", secret)},
		"password in a URL": {scheduleCerts, withPatch, "DSN", addVariable("DSN", "'postgresql://app:"+secret+"@db/shop'")},
		"URL in a command":  {scheduleDrill + " --probe pod:pg://app:" + secret + "@db/shop", scheduledTopology, "probe", nil},

		"missing file":  {scheduleCerts, scheduledTopology + "  patches: [{path: gone.yaml}]\n", "gone.yaml", nil},
		"TSIG key file": {scheduleDrill, withRFC2136("keyFile: tsig.key"), "keyEnv", []string{"tsig.key", secret}},
		"probe":         {scheduleDrill + " --probe https://me:" + secret + "@127.0.0.1/", scheduledTopology, "probe", nil},
		"probe program": {scheduleDrill + " --probe exec:/bin/check?password=" + secret, scheduledTopology, "probe", nil},
		"backup script": {
			scheduleDrill, scheduledTopology + "  rollout: {requireBackup: 24h, backupCommand: [sh, last.sh]}\n", "last.sh",
			[]string{"last.sh", "date"},
		},
		"state ConfigMap": {scheduleBackup + " --namespace ledger --name quorate-ledger", scheduledTopology, "--name", nil},
		"unknown cluster": {scheduleCerts + " --cluster mars", scheduledTopology, "mars", nil},
	} {
		t.Run(name, func(t *testing.T) {
			got := printSchedule(t, tt.command, tt.topology, tt.files...)
			assert.Equal(t, got.code, 10, got.stderr)
			assert.Equal(t, got.stdout, "")
			assert.Assert(t, strings.Contains(got.stderr, tt.cause) && !strings.Contains(got.stderr, secret), got.stderr)
			if strings.Contains(got.stderr, "--topology-in-image") {
				got = printSchedule(t, tt.command+" --topology-in-image /own/topology.yaml", tt.topology, tt.files...)
				assert.Equal(t, got.code, ExitOK, got.stderr)
				assert.Assert(t, slices.Contains(got.pod(0).Containers[0].Args, "/own/topology.yaml"))
				assert.Assert(t, !strings.Contains(got.stdout, secret))
			}
		})
	}
}

func TestScheduleCarriesOnlyReferencedFiles(t *testing.T) {
	const label = "- {op: add, path: /metadata/labels/team, value: shop}"
	got := printSchedule(t, scheduleDrill, scheduledTopology+"  # password: hunter2\n  components: [part]\n"+
		"  patches: [{path: topology.yaml, target: {kind: Service}}, {path: drill.yaml, target: {kind: StatefulSet}}]\n",
		"topology.yaml", label, "drill.yaml", label+" # hunter2",
		"part/kustomization.yaml", scheduledComponent+"transformers: [config.yaml]\n# secretGenerator: [{name: hunter2, envs: [.env]}]\n"+
			"configMapGenerator: [{name: c, files: [kept.yaml]}]", "part/kept.yaml", "a:   1 # part of the ConfigMap\n",
		"part/config.yaml", "{apiVersion: builtin, kind: PatchTransformer, metadata: {name: p}, path: p.yaml, target: {kind: Service}}",
		"part/p.yaml", label, "part/.env", "PASSWORD=hunter2")
	assert.Equal(t, got.code, ExitOK, got.stderr)
	assert.DeepEqual(t, lists.Map(got.pod(0).Volumes[0].ConfigMap.Items, func(item corev1.KeyToPath) string { return item.Path }), []string{
		"drill.yaml", "files/_topology.yaml", "files/drill.yaml", "files/part/config.yaml", "files/part/kept.yaml",
		"files/part/kustomization.yaml", "files/part/p.yaml", "files/topology.yaml",
	})
	assert.Assert(t, !strings.Contains(got.stdout, "hunter2"))
}

func TestBackupScheduleNeedsNoSecretOfAComponent(t *testing.T) {
	got := printSchedule(t, scheduleBackup, scheduledTopology+"  components: [part]\n",
		"part/kustomization.yaml", scheduledComponent+"secretGenerator: [{name: s, literals: [k=hunter2]}]")
	assert.Equal(t, got.code, ExitOK, got.stderr)
	assert.Assert(t, !strings.Contains(got.stdout, "hunter2"))
}

func TestScheduleReadsTSIGKeysFromItsSecret(t *testing.T) {
	got := printSchedule(t, scheduleCerts, withRFC2136("keyEnv: UPDATE, transferKeyName: t, transferKeyEnv: AXFR"))
	assert.Equal(t, got.code, ExitOK, got.stderr)
	env := got.pod(0).Containers[0].Env
	assert.DeepEqual(t, lists.Map(env, func(e corev1.EnvVar) string { return e.Name }), []string{"AXFR", "UPDATE"})
	for _, e := range env {
		assert.Equal(t, e.ValueFrom.SecretKeyRef.Name, "quorate-certs-ledger")
		assert.Assert(t, strings.Contains(got.stdout, "--from-file="+e.ValueFrom.SecretKeyRef.Key+"="))
	}
}

func TestDefaultCronJobNames(t *testing.T) {
	longest := "quorate-certs-" + strings.Repeat("a", 38)
	assert.Equal(t, defaultCronJobName(longest), longest)
	names := map[string]bool{}
	for _, name := range []string{longest + "1", longest + "2", longest[:42] + "-" + longest[:11]} {
		short := defaultCronJobName(name)
		assert.NilError(t, cronJobOptions{cron: "@daily", image: "q:1", namespace: "n", name: short}.validate())
		names[short] = true
	}
	assert.Equal(t, len(names), 3)
}

func TestScheduledPodsFollowTheMembers(t *testing.T) {
	patch := func(spec string) string {
		return "patches: [{target: {kind: StatefulSet}, patch: '{kind: StatefulSet, metadata: {name: any}, spec: {template: {spec: {" +
			spec + "}}}}'}]"
	}
	topology := strings.Replace(scheduledTopology, "name: e1,", "name: e1, "+
		patch("nodeSelector: {pool: east}, imagePullSecrets: [{name: east}]")+",", 1) +
		"  " + patch("nodeSelector: {role: db}, tolerations: [{key: db, operator: Exists}], imagePullSecrets: [{name: all}]") + "\n"
	shared, east := map[string]string{"role": "db"}, map[string]string{"role": "db", "pool": "east"}
	for _, tt := range []struct {
		command, uploader string
		job, tolerations  int
		selector          map[string]string
		secrets           string
	}{
		{scheduleCerts, "", 0, 1, shared, "all east"},
		{scheduleDrill + " --cluster w1", "", 0, 1, shared, "all"},
		{scheduleCerts + " --cluster e1", "", 0, 1, east, "all east"},
		{scheduleDrill + " --any-node", "", 0, 0, nil, "all east"},
		{scheduleBackup, "", 0, 1, east, "all east"},
		{scheduleBackup, "", 1, 1, shared, "all"},
		{scheduleBackup, "nodeSelector: {role: jobs}\nimagePullSecrets: [{name: up}]", 1, 1, map[string]string{"role": "jobs"}, "up all"},
	} {
		got := printSchedule(t, tt.command, topology, "uploader.yaml", "containers: [{image: up:1}]\n"+tt.uploader)
		assert.Equal(t, got.code, ExitOK, got.stderr)
		pod := got.pod(tt.job)
		assert.DeepEqual(t, pod.NodeSelector, tt.selector)
		assert.Equal(t, len(pod.Tolerations), tt.tolerations, tt.command)
		secrets := lists.Map(pod.ImagePullSecrets, func(s corev1.LocalObjectReference) string { return s.Name })
		assert.Equal(t, strings.Join(secrets, " "), tt.secrets, tt.command)
		assert.Assert(t, !regexp.MustCompile(`(?m)^ +(cluster|any-node):`).MatchString(got.stdout), "not part of a drill")
	}

	got := printSchedule(t, scheduleCerts, scheduledTopology+"  locality: {zone: statefulSetPerZone}\n  podSecurity: openshift\n")
	assert.Equal(t, got.code, ExitOK, got.stderr)
	assert.Assert(t, got.pod(0).Affinity == nil, "a Job needs no particular zone")
	assert.Assert(t, got.pod(0).SecurityContext.RunAsUser == nil && got.pod(0).SecurityContext.FSGroup == nil)

	got = printSchedule(t, scheduleCerts, scheduledTopology+"  "+patch("affinity: {nodeAffinity: {requiredDuringSchedulingIgnored"+
		"DuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: db, operator: Exists}]}]}}}")+"\n")
	assert.Equal(t, got.code, ExitOK, got.stderr)
	affinity := got.pod(0).Affinity
	assert.Equal(t, len(affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms), 1)
	assert.Assert(t, affinity.PodAntiAffinity == nil, "a Job may share a node with a member")
}

func TestRBACRejectsServiceAccountsThatKubernetesRejects(t *testing.T) {
	for _, account := range []string{"ci:Deployer", "system:serviceaccount:ci:deployer"} {
		output, code := runWithFiles(t, nil, "rbac --mode init --service-account "+account)
		assert.Equal(t, code, 10, output)
	}
}
