//go:build soak

package e2e

import (
	"archive/zip"
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// readGoModuleFile reads a file from the zip of module@version, because the module may require a newer Go version to build.
func readGoModuleFile(t *testing.T, module, file string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "mod", "download", "-json", module)
	cmd.Dir = t.TempDir() // outside any module
	r := subprocess.Run(t, cmd)
	var found struct{ Zip string }
	assert.NilError(t, json.Unmarshal([]byte(r.Stdout), &found), r.Stderr)
	archive, err := zip.OpenReader(found.Zip)
	assert.NilError(t, err, r.Stdout)
	defer func() { _ = archive.Close() }()
	text, err := fs.ReadFile(archive, module+"/"+file)
	assert.NilError(t, err)
	return string(text)
}

// The examples have no unknown fields and all required ones.
func TestArgoCDAndFluxExamplesMatchCRDs(t *testing.T) {
	t.Parallel()
	h := sharedSandbox(t, "gate-on")
	for name, other := range map[string]struct{ module, definition, resource, namespace string }{
		"argocd": {
			"github.com/argoproj/argo-cd/v3@v3.6.6", "manifests/crds/applicationset-crd.yaml", "applicationsets.argoproj.io", "argocd",
		},
		"flux": {
			"github.com/fluxcd/kustomize-controller@v1.10.2", "config/crd/bases/kustomize.toolkit.fluxcd.io_kustomizations.yaml",
			"kustomizations.kustomize.toolkit.fluxcd.io", "flux-system",
		},
	} {
		example, err := os.ReadFile(filepath.Join("../../../docs/examples/pipelines", name+".yaml"))
		assert.NilError(t, err)
		h.kubectl(t, readGoModuleFile(t, other.module, other.definition), "--context", "use1", "create", "-f", "-")
		plural, _, _ := strings.Cut(other.resource, ".")
		// `kubectl wait` fails while a CRD has no conditions. They appear together with the accepted names.
		for _, known := range []string{"jsonpath={.status.acceptedNames.plural}=" + plural, "condition=Established"} {
			h.kubectl(t, "", "--context", "use1", "wait", "--for="+known, "--timeout=60s", "crd/"+other.resource)
		}
		h.kubectl(t, "", "--context", "use1", "create", "namespace", other.namespace)
		h.kubectl(t, string(example), "--context", "use1", "create", "--dry-run=server", "--validate=strict", "-f", "-")
		h.kubectl(t, "", "--context", "use1", "delete", "namespace/"+other.namespace, "crd/"+other.resource)
	}
}
