// Package guides runs the commands of the manual's guides and runbooks in a sandbox, as a reader would. Start with NewRunner.
package guides

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/internal/lists"
)

// Page configures how the commands of one guide are run.
type Page struct {
	Name string
	// Irreversible marks a page whose changes cannot be reverted. Later pages start from its topology.
	Irreversible bool
	// Setup runs first, on a page that does not start from the shared deployment.
	Setup string
	// Replacements holds pairs of old and new text, for arguments that do not work in a sandbox.
	Replacements []string
	// ExampleFiles writes the page's YAML blocks that start with a file name, after `quorate init`.
	ExampleFiles bool
	// Check must succeed after the page's last command, with the same role.
	Check string
}

// sharedSetup returns the shared deployment to its initial topology.
const sharedSetup = "cp ~/first.yaml topology.yaml && quorate apply"

// Changes returns the general guides that change the database. Like Operations, they start from the first deployment.
func Changes() []Page {
	return []Page{
		{Name: "planning"},
		{Name: "upgrading", Check: "! cmp topology.yaml ~/first.yaml"},
		{Name: "scaling"},
		{Name: "replacing-replicas"},
		{Name: "restarting"},
		{Name: "storage", Irreversible: true, Check: "! cmp topology.yaml ~/first.yaml"},
		{Name: "rehearsing", Check: "! cmp topology.yaml ~/first.yaml", Setup: sharedSetup + " && quorate init --name ledger " +
			"--profile etcd --replicas 1 --dns-zone ledger.db.internal --image registry.example.com/etcd:v3.6.5 " +
			"--registry registry.example.com --output-file ledger.yaml"},
		{Name: "drift"},
		{Name: "customizing"},
		{Name: "pipelines"},
		{Name: "gitops"},
	}
}

// Operations returns the other general guides and runbooks. The last one removes quorate.
func Operations() []Page {
	return []Page{
		{Name: "troubleshooting", Check: `quorate status -o json | grep '"state": *"unseen"'`},
		{Name: "certificates"},
		{Name: "drills"},
		{Name: "region-down"},
		{Name: "interrupted-run"},
		{Name: "evacuating"},
		{Name: "dns"},
		{Name: "permissions"},
		{Name: "upgrading-quorate"},
		{Name: "uninstalling", Replacements: []string{"# start the replicas", "|| test $? = 17"}},
	}
}

// Read returns the text of every guide and runbook, by name.
func Read(t *testing.T) map[string]string {
	t.Helper()
	pages := map[string]string{}
	for _, dir := range []string{"../../../docs/guides", "../../../docs/runbooks", "../../../../docs/guides", "../../../../docs/runbooks"} {
		files, _ := filepath.Glob(dir + "/*.md")
		for _, file := range files {
			text, err := os.ReadFile(file)
			assert.NilError(t, err)
			pages[strings.TrimSuffix(filepath.Base(file), ".md")] = string(text)
		}
	}
	assert.Assert(t, len(pages) > 0, "docs is not above this test's directory")
	return pages
}

// rolePattern matches the sentence or comment with which a guide names the role for the commands below it.
var rolePattern = regexp.MustCompile(`(?:\[RBAC\s+modes?\]\([a-z./]*#modes\)|<!-- RBAC mode):\s+([^.]+)\.`)

// A role is RBAC modes in backticks, "none" or roleAdministrator.
const roleAdministrator, defaultRole = "cluster administrator", "`apply`"

type command struct{ text, role string }

// extractCommands omits the commands that need more than a sandbox: a registry, the user's own machine, or a real etcd.
func extractCommands(page, database string) []command {
	var out []command
	roles, role := rolePattern.FindAllStringSubmatch(page, -1), defaultRole
	for i, section := range rolePattern.Split(page, -1) {
		if i > 0 {
			role = strings.Join(strings.Fields(roles[i-1][1]), " ")
		}
		for _, text := range subprocess.ShellCommands(section, database) {
			starts := func(prefix string) bool { return strings.HasPrefix(text, prefix) }
			if !slices.ContainsFunc([]string{"make ", "docker ", "quorate client -- "}, starts) {
				out = append(out, command{text, role})
			}
		}
	}
	return out
}

func (c command) modes() []string {
	return lists.Map(regexp.MustCompile("`([-a-z]+)`").FindAllStringSubmatch(c.role, -1), func(match []string) string { return match[1] })
}
