package manifest

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

func TestDataVolume(t *testing.T) {
	t.Parallel()
	mount := func(name, path string) any { return map[string]any{"name": name, "mountPath": path} }
	template := func(name string) any { return map[string]any{"metadata": map[string]any{"name": name}} }
	data := mount("data", "/data")
	for name, tt := range map[string]struct {
		profile           string
		args, mounts      []any
		volume, directory string // empty if the data cannot be restored
	}{
		"below the mount":     {"etcd", []any{"--data-dir=/data/etcd"}, []any{data}, "data", "/data/etcd"},
		"at the mount":        {"etcd", []any{"--data-dir", "/data/"}, []any{data}, "data", "/data"},
		"the innermost mount": {"etcd", []any{"--data-dir=/data/a/b"}, []any{data, mount("second", "/data/a")}, "second", "/data/a/b"},
		"a separate WAL":      {"etcd", []any{"--data-dir=/data/etcd", "--wal-dir=/data/wal"}, []any{data}, "", ""},
		"a mounted WAL":       {"etcd", []any{"--data-dir=/data"}, []any{data, mount("second", "/data/member/wal")}, "", ""},
		"an unknown path":     {"etcd", []any{"--data-dir=/data/$(UNSET)"}, []any{data}, "", ""},
		"no volume":           {"etcd", []any{"--data-dir=/database"}, []any{data}, "", ""},
		"an emptyDir":         {"etcd", []any{"--data-dir=/data/etcd"}, []any{mount("scratch", "/data")}, "", ""},
		"an unknown database": {"generic", []any{"--data-dir=/data/etcd"}, []any{data}, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			container := map[string]any{"name": "etcd", "command": []any{"etcd"}, "args": tt.args, "volumeMounts": tt.mounts}
			sts := map[string]any{"spec": map[string]any{
				"volumeClaimTemplates": []any{template("data"), template("second")},
				"template": map[string]any{"spec": map[string]any{
					"containers": []any{container}, "volumes": []any{map[string]any{"name": "scratch", "emptyDir": map[string]any{}}},
				}},
			}}
			topology := &regions.Topology{}
			topology.Spec.Profile = tt.profile
			got, err := NewWorkload(topology, regions.Cluster{Name: "use1"}, sts, nil).DataVolume()
			if tt.volume == "" {
				assert.Assert(t, err != nil, "%+v", got)
				return
			}
			assert.NilError(t, err)
			assert.Equal(t, got.Mount.Name, tt.volume)
			assert.Equal(t, got.Directory, tt.directory)
		})
	}
}
