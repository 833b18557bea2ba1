package session

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
	"quorate.dev/quorate/regions/load"
)

func TestBuildChecksAlsoTrustWithTheSessionClock(t *testing.T) {
	created := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	ca, err := certificates.NewCA("next", created, rand.Reader)
	assert.NilError(t, err)
	example, err := os.ReadFile("../../../docs/examples/bank/topology.yaml")
	assert.NilError(t, err)
	text := fmt.Sprintf("%s  tls: {mode: %s, issuer: {name: ca}, alsoTrust: %q}\n", example, regions.TLSCertManager, ca.Certificate())
	parsed, err := ParseTopology([]byte(text), "topology.yaml")
	assert.NilError(t, err)
	for years, code := range map[int]string{-1: regions.CodeTrustedNotYetValid, 0: "", 100: regions.CodeTrustedExpired} {
		d, err := (&Session{Now: func() time.Time { return created.AddDate(years, 0, 0) }}).BuildDeployment(parsed)
		assert.NilError(t, err)
		got := ""
		for _, p := range d.Problems.Warnings() {
			got += p.Code
			assert.Equal(t, p.Line, strings.Count(text, "\n"))
		}
		assert.Equal(t, got, code)
	}
}

// Earlier versions built only the first document of these files. The objects must stay the same, with a warning.
func TestUTF16PatchesBuildOnlyFirstDocument(t *testing.T) {
	example, err := os.ReadFile("../../../docs/examples/bank/topology.yaml")
	assert.NilError(t, err)
	const configMap = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s}\n---\n"
	const patch = "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: bank, annotations: {%s: x}}\n---\n"
	for _, test := range []struct{ field, entry, file, document string }{
		{"components", "extra", "extra/maps.yaml", configMap},
		{"patches", "{path: patch.yaml}", "patch.yaml", patch},
	} {
		for _, several := range []bool{false, true} {
			text := fmt.Sprintf(test.document, "first-document")
			if several {
				text += fmt.Sprintf(test.document, "second-document")
			}
			wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(strings.TrimSuffix(text, "---\n"))
			assert.NilError(t, err)
			dir := t.TempDir()
			assert.NilError(t, os.Mkdir(filepath.Join(dir, "extra"), 0o700))
			for name, content := range map[string]string{
				"topology.yaml":            fmt.Sprintf("%s  %s: [%s]\n", example, test.field, test.entry),
				"extra/kustomization.yaml": "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\nresources: [maps.yaml]\n",
				test.file:                  wide,
			} {
				assert.NilError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
			}
			d, err := (&Session{File: filepath.Join(dir, "topology.yaml")}).LoadDeployment(t.Context())
			assert.NilError(t, err)
			built := fmt.Sprint(d.Desired["use1"])
			assert.Assert(t, strings.Contains(built, "first-document") && !strings.Contains(built, "second-document"), test.field)
			warned := slices.ContainsFunc(d.Problems.Warnings(), func(p regions.Problem) bool {
				return p.Code == load.CodeDocumentsIgnored && p.Path == "spec."+test.field
			})
			assert.Equal(t, warned, several, test.field)
		}
	}
}
