package manifest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

// checkPod returns the findings with these codes for a pod spec, each followed by a question mark if it is advisory.
func checkPod(t *testing.T, profile, podSpec string, others []map[string]any, codes ...string) string {
	t.Helper()
	var sts map[string]any
	assert.NilError(t, yaml.Unmarshal([]byte("{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {template: {spec: {"+
		podSpec+"}}}}"), &sts))
	topology := &regions.Topology{Spec: regions.Spec{Profile: profile, Base: "./base"}}
	var out []string
	for _, f := range Check(topology, regions.Cluster{}, append(slices.Clip(others), sts)) {
		if slices.Contains(codes, f.Code) {
			out = append(out, f.Code+map[bool]string{true: "?"}[f.Advisory])
		}
	}
	return strings.Join(out, " ")
}

func configObject(kind, field, key, value string) map[string]any {
	return map[string]any{"apiVersion": "v1", "kind": kind, "metadata": map[string]any{"name": "files"}, field: map[string]any{key: value}}
}

func TestFlagsAreCheckedAgainstImageVersion(t *testing.T) {
	t.Parallel()
	const exits, mayExit, unknown = "invalid-argument", "invalid-argument?", "unknown-flag?"
	args := func(list string) string { return "command: [etcd], args: [" + list + "]" }
	script := func(text string) string { return "command: [sh, -c, '" + text + "']" }
	config := []map[string]any{configObject("ConfigMap", "data", "etcd.yaml", "{enable-v2: false, heartbeat-interval: 500, "+
		"cipher-suites: [TLS_A, TLS_B]}")}
	for _, c := range [][3]string{
		{":v3.5.37", args("--feature-gates=InitialCorruptCheck=true"), exits},
		{":3.5.21-0@sha256:0123456789abcdef0123456789abcdef", args("-max-learners, '2'"), exits},
		{":v3.6", args("--enable-v2=false"), exits},
		{":v3.6.16", "args: [--enable-v2]", exits},
		{":v3.7.3", script("exec etcd --experimental-initial-corrupt-check"), exits},
		{":v3.6.16", args("--heartbeat-interval=1000, --election-timeout=2500"), exits},
		{":v3.6.16", args("") + ", env: [{name: ETCD_HEARTBEAT_INTERVAL, value: '201'}]", exits},
		{":v3.6.16", args("--election-timeout=60000"), exits},
		{":v3.6.16", args("--auto-compaction-retention=1d"), exits},
		{":v3.6.16", args("--pre-vote, 'true'"), exits},
		{":v3.6.16", args("--name, a, snapshot-count=1"), exits},
		{":v3.6.16", args("--log-level"), exits},
		{":v3.6.16", args("--pre-vote=yes"), exits},
		{":v3.6.16", args("--memory-mlock, --experimental-memory-mlock"), exits},
		{":v3.6.16", args("--feature-gates=InitialCorruptCheck=true, --experimental-initial-corrupt-check"), exits},
		{":v3.6.16", args("--config-file=/files/etcd.yaml"), unknown + " " + exits},

		{":v3.6.16", args("--quota-backend-byte=1"), unknown},
		{":v3.6.16", args("") + ", env: [{name: ETCD_ENABLE_V2, value: 'no'}]", unknown},
		{":v3.6.16", args("--feature-gates=InitialCorruptChek=true"), mayExit},
		{":v3.8.0", args("--enable-v2"), mayExit},
		{":v3.4.30", args("--max-learners=2"), mayExit},
		{":latest", args("--election-timeout=60000"), mayExit},
		{":v3.6.16", script("if old; then etcd --enable-v2; else etcd; fi"), mayExit},
		{":v3.6.16", script("etcd --election-timeout=60000 $MORE"), mayExit},

		{":v3.5.37", args("--enable-v2, --experimental-initial-corrupt-check"), ""},
		{"@sha256:0123456789abcdef0123456789abcdef", args("--enable-v2, --max-learners=2"), ""},
		{":2026.1", args("--enable-v2"), ""},
		{":v3.6.16", args("--election-timeout=60000, --election-timeout=5000, --heartbeat-interval=1000"), ""},
		{":v3.6.16", args("--auto-compaction-retention=1h30m, --quota-backend-bytes, '-1', --pre-vote, --log-level=WARN"), ""},
		{":v3.6.16", args("--heartbeat-interval=1000") + ", envFrom: [{configMapRef: {name: elsewhere}}]", ""},
		{":v3.6.16", script("etcdctl --endpoints=a version; etcd --log-level=$LEVEL"), ""},
		{":v3.6.16", "command: [tini, -g, --, /bin/etcd, --name=a]", ""},
		{":v3.6.16", "command: [/wrapper, --enable-v2]", ""},
	} {
		got := checkPod(t, "etcd", fmt.Sprintf("volumes: [{name: v, configMap: {name: files}}], containers: [{name: etcd, "+
			"image: 'example.com:5000/etcd%s', volumeMounts: [{name: v, mountPath: /files}], %s}]", c[0], c[1]),
			config, exits, "unknown-flag")
		assert.Check(t, got == c[2], "%v: %q", c, got)
	}
}
