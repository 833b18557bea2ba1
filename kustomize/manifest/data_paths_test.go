package manifest

import (
	"testing"

	"gotest.tools/v3/assert"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

func TestDataPathsMustBeOnClaimTemplates(t *testing.T) {
	t.Parallel()
	var sts map[string]any
	assert.NilError(t, yaml.Unmarshal([]byte(`
spec:
  volumeClaimTemplates: [{metadata: {name: data}}, {metadata: {name: raft}}]
  template:
    spec:
      initContainers:
        - {name: side, volumeMounts: [{name: raft, mountPath: /raft}, {name: scratch, mountPath: /raft/config, readOnly: true}]}
      containers:
        - {name: db, volumeMounts: [{name: data, mountPath: /data}, {name: scratch, mountPath: /data/b/wal}]}
      volumes: [{name: scratch, emptyDir: {}}]
`), &sts))
	type paths = map[string][]string
	for name, c := range map[string]struct {
		paths    paths
		verified bool
		findings int
	}{
		"both containers":           {paths{"db": {"/data/a"}, "side": {"/raft/"}}, true, 0},
		"another container's mount": {paths{"db": {"/raft"}}, false, 1},
		"an emptyDir below":         {paths{"db": {"/data/b"}}, false, 1},
		"a misspelled container":    {paths{"db": {"/data/a"}, "sid": {"/raft"}}, false, 0},
		"no paths":                  {nil, false, 0},
	} {
		topology := &regions.Topology{ProfileSource: &profiles.Source{Profile: profiles.Profile{DataPaths: c.paths}}}
		w := NewWorkload(topology, regions.Cluster{Name: "use1"}, sts, nil)
		assert.Equal(t, w.VerifyDataOnClaimTemplates() == nil, c.verified, name)
		assert.Equal(t, len(w.CheckDataOnPVC()), c.findings, name)
	}
}
