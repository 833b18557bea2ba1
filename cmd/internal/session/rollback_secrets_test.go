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

// topologyWithSecretPatch returns a topology that patches the password into a component's Secret, and the component's files.
func topologyWithSecretPatch(password string) (topology string, files []string) {
	return patchedTopologyYAML + "    - {patch: '{apiVersion: v1, kind: Secret, metadata: {name: keys}, stringData: {password: " +
			password +
			"}}'}\n  components: [./keys]\n",
		[]string{
			"keys/kustomization.yaml", "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\nresources: [secret.yaml]\n",
			"keys/secret.yaml", "apiVersion: v1\nkind: Secret\nmetadata: {name: keys}\nstringData: {user: ana}\n",
		}
}

// Without the values the rollback is refused, and no placeholder is ever built into an overlay.
func TestRollbackUsesCurrentSecretValues(t *testing.T) {
	topology, files := topologyWithSecretPatch("hunter2")
	previous, err := buildDeployment(t, topology, files...)
	assert.NilError(t, err)
	redacted, hadSecrets, err := regions.RedactSecrets(topology)
	assert.NilError(t, err)
	assert.Assert(t, hadSecrets && !strings.Contains(redacted, "hunter2"))
	target := regions.RollbackTarget{Text: redacted, To: regions.KnownRun{RunRecord: regions.RunRecord{
		ID:                 "r1",
		StatefulSetsDigest: planner.StatefulSetsDigest(previous.Desired),
	}}}

	topology, files = topologyWithSecretPatch("hunter3")
	current, err := buildDeployment(t, topology, files...)
	assert.NilError(t, err)
	rollback, err := (&Session{}).buildPreviousDeployment(&Clusters{Deployment: current}, target)
	assert.NilError(t, err)
	assert.Assert(t, strings.Contains(fmt.Sprint(rollback.Desired), "hunter3") &&
		!strings.Contains(fmt.Sprint(rollback.Desired), regions.RedactedValue))

	without, err := buildDeployment(t, patchedTopologyYAML)
	assert.NilError(t, err)
	_, err = (&Session{}).buildPreviousDeployment(&Clusters{Deployment: without}, target)
	_, invalid := errors.AsType[failure.InvalidInputError](err)
	_, advised := errors.AsType[failure.HintedError](err)
	assert.Assert(t, invalid && advised, "%v", err)
	assert.Assert(t, strings.Contains(err.Error(), "keys stringData/password"), err)

	current.topologyFile.Data = []byte(strings.ReplaceAll(topology, "password", "other")) // orphaned pods can still be adopted
	rollback, err = (&Session{}).buildPreviousDeployment(&Clusters{Deployment: current}, current.restoreSecretValuesIfPresent(target))
	assert.NilError(t, err)
	assert.Equal(t, planner.StatefulSetsDigest(rollback.Desired), target.To.StatefulSetsDigest)
}

// kustomize may quote a patch in its errors.
func TestKustomizeErrorsHideSecretValues(t *testing.T) {
	_, files := topologyWithSecretPatch("x")
	for _, patch := range []string{
		"{apiVersion: v1, kind: Secret, metadata: {name: keys}, stringData: hunter2}",
		"{apiVersion: v1, kind: Secret, metadata: {name: keys}, stringData: {password: [hunter2]}}",
		"{apiVersion: v1, kind: Secret, metadata: {name: keys}, data: {password: {a: hunter2}}}",
		"{apiVersion: v1, kind: Secret, metadata: {name: none}, stringData: {password: hunter2}}",
		"{apiVersion: v1, kind: Secret, metadata: hunter2}",
		"{apiVersion: v1, kind: Secret, metadata: {name: keys}, type: [hunter2]}",
		"{apiVersion: v1, kind: Secret, metadata: {name: keys}, stringData: {password: 'hunter2}}",
	} {
		_, err := buildDeployment(t, patchedTopologyYAML+"    - {patch: \""+patch+"\"}\n  components: [./keys]\n", files...)
		assert.Check(t, err == nil || !strings.Contains(err.Error(), "hunter2"), patch)
	}
}
