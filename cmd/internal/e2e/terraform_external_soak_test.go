//go:build soak

package e2e

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// external invokes quorate as the external provider does, with the query on standard input and Terraform's environment.
func (b *bank) external(query string, environment ...string) subprocess.Result {
	b.t.Helper()
	cmd := exec.CommandContext(b.t.Context(), shared.quorate, "terraform", "external")
	cmd.Env = append(cmd.Environ(), environment...)
	cmd.Stdin = strings.NewReader(query)
	return subprocess.Run(b.t, cmd)
}

// The checks follow the order of the data source's documentation (github.com/hashicorp/terraform-provider-external,
// docs/data-sources/external.md, "External Program Protocol").
func TestTerraformExternal(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "queried")
	b.apply()
	b.grant("read-only", "terraform-asks")
	asker, record := b.sandbox.as(t, "terraform-asks")
	query := fmt.Sprintf(`{"topology": %q, "kubeconfig": %q}`, b.file(), asker.kubeconfig)
	ask := func() map[string]string {
		t.Helper()
		r := b.external(query)
		assert.Equal(t, r.Code, 0, r.Stderr)
		answer := map[string]string{}
		assert.NilError(t, json.Unmarshal([]byte(r.Stdout), &answer)) // one object with string values
		return answer
	}

	// The program reads all of standard input, which must be one object.
	assert.Equal(t, b.external(query+strings.Repeat(" ", 1<<19)).Code, 0)
	assert.Equal(t, b.external(query+query).Code, 10)

	// The result is available to the rest of the configuration.
	now := ask()
	assert.Equal(t, now["needs_change"], "false", now["summary"])
	assert.Equal(t, now["survives"], "region")
	b.write(func(s *settings) { s.Image = "v25.4.1" })
	changed := ask()
	assert.Equal(t, changed["needs_change"], "true")
	assert.Assert(t, changed["wanted"] != now["wanted"])

	// An error is a human-readable message on standard error and a non-zero exit code.
	r := b.external(`{"topology": "none.yaml"}`)
	assert.Assert(t, r.Code != 0 && r.Stdout == "" && strings.Contains(r.Stderr, "none.yaml"), "%+v", r)

	// The program inherits Terraform's environment.
	r = b.external(fmt.Sprintf(`{"topology": %q}`, b.file()), "KUBECONFIG="+asker.kubeconfig)
	assert.Assert(t, r.Code == 0 && strings.Contains(r.Stdout, `"silent":""`), "%+v", r)

	// The program has no observable side effects, so it can run any number of times.
	assert.DeepEqual(t, ask(), changed)
	assert.Equal(t, len(record.writes()), 0, "%q", record.writes())
}
