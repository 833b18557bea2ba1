package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// All PVCs of a cluster are deleted while its pods run. An upgrade continues in the other clusters, and deletes no pod that would lose
// its volume. The commands that the plan suggests work verbatim and recover one replica at a time.
func TestDeletedClaims(t *testing.T) {
	t.Parallel()
	b := newBank(t, formerSandbox(t), "claims")
	b.sandbox.forgetsAfter(t, "2s")
	b.apply()
	b.sandbox.kubectl(t, "", "--context", "use1", "-n", "claims", "delete", "pvc", "--all", "--wait=false")
	if plan := b.plan(); !plan.Empty() || len(plan.DisksAtRisk) != 2 {
		t.Errorf("volumes at risk: %v", plan.DisksAtRisk)
	}
	recorded := podwatch.Record(t, b.sandbox.clients, "claims")
	b.write(func(s *settings) { s.Image = "v25.4.1" })
	b.expect(17, "apply", "--auto-approve")
	recorded.Close()
	for _, e := range recorded.Events("use1") {
		assert.Assert(t, e.Up, "use1/%s went down", e.Pod)
	}
	volumes := b.volumes("use1")
	b.expect(12, "apply", "--auto-approve", "--discard-volume", "use1/claims-1") // its PV would be deleted
	b.types("kubectl ")
	for range 2 {
		b.types("quorate ")
	}
	b.apply()
	b.expectSettled()
	b.expectEmpty()
	now := b.volumes("use1")
	for _, volume := range volumes {
		kept, err := b.sandbox.clients["use1"].CoreV1().PersistentVolumes().Get(t.Context(), volume, metav1.GetOptions{})
		assert.NilError(t, err)
		assert.Equal(t, kept.Status.Phase, corev1.VolumeReleased)
		assert.Assert(t, !slices.Contains(now, volume), "%s is still in use", volume)
	}
}

func (b *bank) volumes(cluster string) []string {
	b.t.Helper()
	claims, err := b.sandbox.clients[cluster].CoreV1().PersistentVolumeClaims(b.settings.Name).List(b.t.Context(), metav1.ListOptions{})
	assert.NilError(b.t, err)
	var out []string
	for _, claim := range claims.Items {
		out = append(out, claim.Spec.VolumeName)
	}
	return out
}

// types finds the first command in the plan's notes that starts with program, and runs it in a shell.
func (b *bank) types(program string) {
	b.t.Helper()
	notes := strings.Join(b.planned(17).Notes, "\n")
	found := regexp.MustCompile("`(" + program + "[^`]+)`").FindStringSubmatch(notes)
	if found == nil {
		b.t.Fatalf("no command of %sin:\n%s", program, notes)
	}
	tools := b.t.TempDir()
	assert.NilError(b.t, os.Symlink(kubectlPath(b.t), filepath.Join(tools, "kubectl")))
	assert.NilError(b.t, os.Symlink(shared.quorate, filepath.Join(tools, "quorate")))
	line := found[1]
	if program == "quorate " {
		line += " --auto-approve" // there is no terminal
	}
	shell := exec.CommandContext(b.t.Context(), "sh", "-c", line)
	shell.Dir = b.dir
	shell.Env = append(os.Environ(), "PATH="+tools+":"+os.Getenv("PATH"), "KUBECONFIG="+b.sandbox.kubeconfig,
		"XDG_STATE_HOME="+filepath.Join(b.dir, "state"))
	out, err := subprocess.Output(shell)
	assert.NilError(b.t, err, "%s\n%s", line, out)
}
