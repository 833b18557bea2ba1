package edit

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions/load"
)

func TestScaleReadReplicas(t *testing.T) {
	t.Parallel()
	const head = "metadata: {name: bank}\nspec:\n  profile: postgres\n  regions:\n    - name: west\n      clusters:\n"
	before := head + "        - {name: a}\n        - name: b # note\n          replicas: 1\n        - {name: c, readReplicas: 4}\n"
	topology, _ := load.Parse([]byte("apiVersion: quorate.dev/v1alpha1\nkind: Topology\n"+before), "")
	changes, err := Resolve(topology, []string{"a/bank-read=1", "a=1", "b/bank-read=2", "c/bank-read=0"})
	assert.NilError(t, err)
	after, err := Apply([]byte(before), changes)
	assert.NilError(t, err)
	assert.Equal(t, string(after), head+"        - {name: a, replicas: 1, readReplicas: 1}\n        - name: b # note\n"+
		"          readReplicas: 2\n          replicas: 1\n        - {name: c, readReplicas: 0}\n")
}
