package command

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

func writeScripts(t *testing.T, scripts map[string]string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, body := range scripts {
		assert.NilError(t, os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+body+"\n"), 0o755))
	}
	return dir
}

func TestUpWithPrebuiltBinaries(t *testing.T) {
	const version = "echo Kubernetes v1.34.3"
	dir := writeScripts(t, map[string]string{
		"etcd": "echo etcd Version: 3.4.16", "kube-apiserver": version, "kube-controller-manager": version, "kube-scheduler": version,
	})
	spec := &state.Spec{BinariesDir: dir}
	assert.NilError(t, resolvePrebuilt(t.Context(), spec))
	set, err := (&app{}).ensureBinaries(t.Context(), spec)
	assert.NilError(t, err)
	assert.Equal(t, set.Dir, dir)
	assert.Check(t, spec.EqualIgnoringAllocations(&state.Spec{BinariesDir: dir, PrebuiltVersion: "v1.34.3"}))
	assert.Check(t, !spec.EqualIgnoringAllocations(&state.Spec{BinariesDir: "/other", PrebuiltVersion: "v1.34.3"}))
	assert.Check(t, !spec.EqualIgnoringAllocations(&state.Spec{}), "a request for the pinned version must not reuse this sandbox")
	for _, invalid := range []state.Spec{
		{BinariesDir: t.TempDir()},
		{BinariesDir: dir, LightControlPlane: true},
		{BinariesDir: dir, Kubernetes: "v1.35.3"},
		{BinariesDir: dir, Runtime: state.RuntimeContainers},
	} {
		assert.Check(t, resolvePrebuilt(t.Context(), &invalid) != nil, "%+v", invalid)
	}
}

func TestDemoFallsBackWhenControlPlaneDoesNotStart(t *testing.T) {
	const script = "../../../../docs/examples/bank/demo.sh"
	for starts, want := range map[string]string{
		"/my dir": "/my dir\n", "/conda": "/my dir\n/conda\n", "newest": "/my dir\n/conda\nnewest\n",
	} {
		bin := writeScripts(t, map[string]string{
			"go": "", "make": "", "sleep": "",
			"quorate":  `echo 'usw1 IN  A'; mkdir -p rendered/overlays/use1; : > rendered/overlays/use1/statefulset.yaml`,
			"prebuilt": `case "$*" in *"-failed $4 -failed /conda") ;; *"-failed $4") echo v1.34.3 /conda ;; *) echo "v1.35.0 $4" ;; esac`,
			"sandbox":  `[ "$1" = up ] || exit 0; shift; echo "$4" >> "$BIN/attempts"; [ "$4" = "$STARTS" ]`,
		})
		demo := exec.CommandContext(t.Context(), "bash", script, "up")
		demo.Env = append(os.Environ(), "BIN="+bin, "CONTROL_PLANE_DIR=/my dir", "STARTS="+starts)
		output, err := demo.CombinedOutput()
		assert.NilError(t, err, "%s", output)
		attempts, err := os.ReadFile(filepath.Join(bin, "attempts"))
		assert.NilError(t, err)
		assert.Equal(t, string(attempts), want)
		topology, err := os.ReadFile(filepath.Join(bin, "demo", "topology.yaml"))
		assert.NilError(t, err)
		assert.Equal(t, strings.Contains(string(topology), "statefulSetPerZone"), starts == "/conda")
	}
}
