package session

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// keys returns a topology that patches the password into a component's Secret, and the component's files.
func keys(password string) (topology string, files []string) {
	return added + "    - {patch: '{apiVersion: v1, kind: Secret, metadata: {name: keys}, stringData: {password: " + password +
			"}}'}\n  components: [./keys]\n",
		[]string{
			"keys/kustomization.yaml", "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\nresources: [secret.yaml]\n",
			"keys/secret.yaml", "apiVersion: v1\nkind: Secret\nmetadata: {name: keys}\nstringData: {user: ana}\n",
		}
}

// Without the values the rollback is refused, and no placeholder is ever built into an overlay.
func TestFormerTopologyGetsTodaysSecrets(t *testing.T) {
	topology, files := keys("hunter2")
	was, err := built(t, topology, files...)
	assert.NilError(t, err)
	kept, some, err := regions.WithoutSecrets(topology)
	assert.NilError(t, err)
	assert.Assert(t, some && !strings.Contains(kept, "hunter2"))
	way := regions.WayBack{Text: kept, To: regions.KnownRun{RunRecord: regions.RunRecord{ID: "r1", Sets: planner.SetsDigest(was.Desired)}}}

	topology, files = keys("hunter3")
	now, err := built(t, topology, files...)
	assert.NilError(t, err)
	back, err := (&Session{}).former(&Clusters{Deployment: now}, way)
	assert.NilError(t, err)
	assert.Assert(t, strings.Contains(fmt.Sprint(back.Desired), "hunter3") &&
		!strings.Contains(fmt.Sprint(back.Desired), regions.HiddenValue))

	without, err := built(t, added)
	assert.NilError(t, err)
	_, err = (&Session{}).former(&Clusters{Deployment: without}, way)
	_, invalid := errors.AsType[failure.InvalidInput](err)
	_, advised := errors.AsType[failure.Advised](err)
	assert.Assert(t, invalid && advised, "%v", err)
	assert.Assert(t, strings.Contains(err.Error(), "keys stringData/password"), err)

	now.read.Data = []byte(strings.ReplaceAll(topology, "password", "other")) // orphaned pods can still be adopted
	back, err = (&Session{}).former(&Clusters{Deployment: now}, now.withoutValues(way))
	assert.NilError(t, err)
	assert.Equal(t, planner.SetsDigest(back.Desired), way.To.Sets)
}

// kustomize may quote a patch in its errors.
func TestFaultsOfPatchesDoNotTellSecrets(t *testing.T) {
	_, files := keys("x")
	for _, patch := range []string{
		"{apiVersion: v1, kind: Secret, metadata: {name: keys}, stringData: hunter2}",
		"{apiVersion: v1, kind: Secret, metadata: {name: keys}, stringData: {password: [hunter2]}}",
		"{apiVersion: v1, kind: Secret, metadata: {name: keys}, data: {password: {a: hunter2}}}",
		"{apiVersion: v1, kind: Secret, metadata: {name: none}, stringData: {password: hunter2}}",
		"{apiVersion: v1, kind: Secret, metadata: hunter2}",
		"{apiVersion: v1, kind: Secret, metadata: {name: keys}, type: [hunter2]}",
		"{apiVersion: v1, kind: Secret, metadata: {name: keys}, stringData: {password: 'hunter2}}",
	} {
		_, err := built(t, added+"    - {patch: \""+patch+"\"}\n  components: [./keys]\n", files...)
		assert.Check(t, err == nil || !strings.Contains(err.Error(), "hunter2"), patch)
	}
}
