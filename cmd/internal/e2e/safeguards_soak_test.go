//go:build soak

package e2e

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/regions"
)

// One replica of each region is down with an intact volume, so there is no quorum.
func TestReplaceKeepsAnIntactVolumeWithoutQuorum(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "noquorum")
	b.write(func(s *settings) { s.Replicas = each(3) })
	b.apply()
	for cluster := range b.settings.Replicas {
		kubectl := func(args ...string) string {
			return b.sandbox.kubectl(t, "", append([]string{"--context", cluster, "-n", "noquorum"}, args...)...)
		}
		kubectl("create", "quota", "pods", "--hard=pods=2")
		b.await("the quota to count the pods", func(context.Context) (bool, error) {
			return kubectl("get", "quota", "pods", "-o", "jsonpath={.status.used.pods}") == "3", nil
		})
		kubectl("delete", "pod", "noquorum-2")
	}
	b.expectRefusal("replicas-down", "replace", "use1/noquorum-2")
	b.expect(10, "replace", "use1/noquorum-2", "--declare-lost", "use1/noquorum-1", "--dry-run")
	b.expect(0, "replace", "use1/noquorum-2", "--declare-lost", "use1/noquorum-2", "--dry-run")
}

func TestForgedMoveRemovesNoMember(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "forged")
	b.apply()
	b.sandbox.kubectl(t, "", "--context", "euw1", "-n", "forged", "patch", "configmap", "quorate-forged", "--type", "merge", "-p",
		`{"data": {"moves.json": "[{\"replica\": \"euw1/forged-0\", \"kind\": \"leaves\"}]"}}`)
	b.apply()
	for _, pod := range []string{"forged-0", "forged-1"} {
		assert.DeepEqual(t, b.memberships("euw1", pod), []string{"active"})
	}
	b.expect(0, "restart", "use1", "--dry-run")
}

// The API server runs admission for a dry-run create before it finds that the StatefulSet exists.
func TestRecreatingAStatefulSetIsPrechecked(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "prechecked")
	b.makesClass("prechecked")
	b.write(func(s *settings) { s.Class = "prechecked" })
	b.apply()
	b.write(func(s *settings) { s.Storage = "2Gi" })
	b.sandbox.kubectl(t, "", "--context", "usw1", "-n", "prechecked", "create", "quota", "sets", "--hard=count/statefulsets.apps=1")
	b.denyByPolicy("use1", "CREATE", "apps", "statefulsets")
	b.denyByPolicy("euw1", "DELETE", "apps", "statefulsets")
	b.awaitRefusal("write-denied", "use1", "euw1")
}

// A ResourceQuota or a policy that was created after the objects tolerates them, but denies their replacements.
func TestRecreationThatWouldBeDeniedIsRefused(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "recreation")
	b.makesClass("recreation")
	b.write(func(s *settings) { s.Class = "recreation" })
	b.apply()
	b.sandbox.kubectl(t, "", "--context", "usw1", "-n", "recreation", "create", "quota", "low", "--hard=pods=1,count/statefulsets.apps=0")
	b.expectRefusal("no-room", "replace", "usw1/recreation-1")
	b.expect(0, "replace", "use1/recreation-1", "--dry-run")
	b.denyByPolicy("use1", "CREATE", "", "pods")
	b.expectRefusal("write-denied", "replace", "use1/recreation-1")
	b.expect(0, "replace", "use1/recreation-1", "--dry-run", "--skip-controller-checks")
	b.write(func(s *settings) { s.Storage = "2Gi" })
	b.awaitRefusal("no-room", "usw1")
}

// A pipeline applies a file that lacks its last region and spec.survive.
func TestTruncatedTopologyUnderTerraform(t *testing.T) {
	t.Parallel()
	program := os.Getenv("QUORATE_TERRAFORM")
	if program == "" {
		t.Skip("needs Terraform or OpenTofu: make soak-stories")
	}
	b := newBank(t, sandbox(t, "gate-on"), "truncated")
	b.write(func(s *settings) { s.Replicas = each(3) })
	text, err := os.ReadFile(b.file())
	assert.NilError(t, err)
	whole := strings.NewReplacer("  survive: {failure: region, voters: 5}\n", "  scaleInProtection: enabled\n",
		"    order: [us-west1, us-east1, europe-west1]\n", "").Replace(string(text))
	assert.NilError(t, os.WriteFile(b.file(), []byte(whole), 0o600))
	tf := newTerraform(b, program)
	tf.must("apply", "-auto-approve")

	truncated, _, _ := strings.Cut(whole, "    - name: europe-west1")
	assert.NilError(t, os.WriteFile(b.file(), []byte(truncated), 0o600))
	removal := b.planned(12).Removal
	assert.Equal(t, removal.Before.Strongest(), regions.FailureRegion)
	assert.Assert(t, !removal.After.Survives[regions.FailureRegion])
	assert.Assert(t, subprocess.Run(t, tf.command("apply", "-auto-approve")).Code != 0)
	assert.DeepEqual(t, b.memberships("euw1", "truncated-0"), []string{"active"})

	main := filepath.Join(tf.dir, "main.tf")
	text, err = os.ReadFile(main)
	assert.NilError(t, err)
	assert.NilError(t, os.WriteFile(main, []byte(strings.Replace(string(text), "}", "  allow_removal = [\"euw1\"]\n}", 1)), 0o600))
	tf.must("apply", "-auto-approve")
	assert.DeepEqual(t, b.memberships("euw1", "truncated-0"), []string{"decommissioned"})
}
