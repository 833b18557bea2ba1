package session

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/adopt"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/load"
)

// An adopted etcd gets its profile only if a ready member accepts the profile's commands, including reads of data.
func TestAdoptedEtcdMustAcceptProfileHooks(t *testing.T) {
	top, problems := load.Parse([]byte(`{apiVersion: quorate.dev/v1alpha1, kind: Topology, metadata: {name: db}, spec: {
  profile: etcd, base: ./base, advertised: "{pod}.db", tls: {mode: disabled}, dns: {zone: db.example.com},
  regions: [{name: r, clusters: [{name: c, replicas: 3}]}]}}`), "topology.yaml")
	assert.Equal(t, len(problems.Errors()), 0, problems)
	profile, err := kustomize.ProfileOf(top)
	assert.NilError(t, err)
	id := firstReadyReplica(adopt.Cluster{Name: "c", Pods: []map[string]any{{"metadata": map[string]any{"name": "db-0"}}, {
		"metadata": map[string]any{"name": "db-1"},
		"status":   map[string]any{"conditions": []any{map[string]any{"type": "Ready", "status": "True"}}},
	}}}, regions.PoolSize{Name: "db", Replicas: 3})
	assert.Equal(t, id.Pod(), "db-1")
	assert.Equal(t, tryReadOnlyHooks(t.Context(), fakeEtcdctl("ETCDCTL_ENDPOINTS"), top, profile, id), "")
	for wantInError, exec := range map[string]execFunc{
		"/usr/local/bin/etcdctl": func(context.Context, kube.ExecRequest) (kube.ExecResult, error) {
			return kube.ExecResult{}, errors.New("no such file or directory")
		},
		"user name is empty": func(_ context.Context, r kube.ExecRequest) (kube.ExecResult, error) {
			if slices.Contains(r.Argv, "get") {
				return kube.ExecResult{ExitCode: 1, Stderr: "Error: etcdserver: user name is empty\n"}, nil
			}
			return kube.ExecResult{}, nil
		},
	} {
		why := tryReadOnlyHooks(t.Context(), exec, top, profile, id)
		assert.Check(t, strings.Contains(why, wantInError), why)
	}
}
