//go:build soak

package containers

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/internal/lists"
)

func TestPatroniAccounts(t *testing.T) {
	skipUnlessConfigured(t)
	runPatroniTests(t, "testdata/patroni_accounts.py", "")
}

const declaredRoles = `databases: [{name: shop, owner: shop, extensions: [citext]}]
  roles: [{name: shop, connectionLimit: 20}%s]
  tls: {mode: builtin, hostNames: [%s]}`

// rolesTest collects everything that must not contain a password.
type rolesTest struct {
	*postgresDeployment
	output strings.Builder
}

func (d *rolesTest) keep(r subprocess.Result) string {
	d.output.WriteString(r.Stdout + r.Stderr)
	return r.Stdout
}

func (d *rolesTest) secret(role string) map[string]string {
	d.t.Helper()
	var first map[string][]byte
	for _, cluster := range d.clusters() {
		var data map[string][]byte
		text := d.mustKubectl(cluster, "get", "secret", d.settings.Name+"-role-"+role, "-o", "jsonpath={.data}")
		assert.NilError(d.t, json.Unmarshal([]byte(text), &data))
		if first == nil {
			first = data
		}
		assert.Assert(d.t, fmt.Sprint(data) == fmt.Sprint(first), cluster)
	}
	texts := map[string]string{}
	for key, value := range first {
		texts[key] = string(value)
	}
	return texts
}

// waitForCommits returns all that were acknowledged, once the application has made more with the current Secret.
func (d *rolesTest) waitForCommits() (commits []string) {
	d.t.Helper()
	want := d.secret("shop")
	d.mustKubectl("us1", "annotate", "pod", "application", "--overwrite", "refresh="+fmt.Sprint(d.output.Len())) // for a sync
	eventually(d.t, "the pod has the current Secret", func() string {
		r := d.sandbox.kubectl(d.t, "us1", "exec", "-n", "owned", "application", "--", "cat", "/etc/database/password",
			"/etc/database/ca.crt")
		return map[bool]string{false: "not yet: " + r.Stderr}[r.Stdout == want["password"]+want["ca.crt"]]
	})
	read := func() []string {
		return regexp.MustCompile(`(?m)^committed (\d+)$`).FindAllString(d.mustKubectl("us1", "logs", "application"), -1)
	}
	before := len(read())
	eventually(d.t, "the application commits", func() string {
		if commits = read(); len(commits) < before+3 {
			return d.mustKubectl("us1", "logs", "application", "--tail=3") + "…"
		}
		return ""
	})
	return lists.Map(commits, func(line string) string { return strings.TrimPrefix(line, "committed ") })
}

func (d *rolesTest) applyWithTerraform() (tofu func(string) subprocess.Result, dir string) {
	var files []string
	for _, cluster := range d.clusters() {
		files = append(files, d.writeScratchFile(d.mustKubectl(cluster, "config", "view", "--minify", "--flatten")))
	}
	list, _ := json.Marshal(files)
	pod, err := filepath.Abs("testdata/secret_client.yaml")
	assert.NilError(d.t, err)
	tofu, dir = d.newTerraform(string(list), fmt.Sprintf(`output "ca" { value = module.db.ca_bundle }
resource "terraform_data" "application" {
  provisioner "local-exec" {
    command     = "printf %%s \"$POD\" | %s --kubeconfig %s --context us1 apply -f -"
    environment = { POD = templatefile(%q, { namespace = module.db.namespace, secret = module.db.connection_secrets["shop"] }) }
  }
}`, binaryPaths.kubectl, d.sandbox.kubeconfig, pod))
	d.t.Log(d.keep(tofu("apply -auto-approve -no-color")))
	d.keep(tofu("plan -detailed-exitcode"))
	return tofu, dir
}

func TestPostgresRolesWithTerraform(t *testing.T) {
	d := &rolesTest{postgresDeployment: newPostgresDeployment(t, "owned")}
	d.useEndpoints()
	d.writeTopology(func(s *topologySettings) {
		s.Revision, s.FailoverTimeout, s.Parameters, s.ExtraSpec = 2, "20s", "log_statement: ddl", fmt.Sprintf(declaredRoles, "", "")
	})
	tofu, dir := d.applyWithTerraform()
	first := d.secret("shop")
	assert.Assert(t, tofu("output -raw ca").Stdout == first["ca.crt"] && first["read-only-port"] == "5433")
	d.waitForCommits()
	d.failOver()
	d.waitForCommits()

	const supplied = usablePassword
	for _, cluster := range d.clusters() {
		d.mustKubectl(cluster, "create", "secret", "generic", "mine", "--from-file=password="+d.writeScratchFile(supplied))
	}
	d.writeTopology(func(s *topologySettings) {
		s.ExtraSpec = fmt.Sprintf(declaredRoles, ", {name: report, memberOf: [pg_monitor], passwordSecret: mine}", "db.example.org")
	})
	d.restrictNamespaces("apply")
	operator, saved := d.withRoles("apply"), filepath.Join(dir, "saved.json")
	run := func(args string) { t.Log(d.keep(operator.expectExit(0, strings.Fields(args)...))) }
	run("plan --out " + saved)
	run("apply " + saved)
	report := d.secret("report")
	outside := strings.NewReplacer("/etc/database/", "/etc/quorate/certificates/", report["host"], "db.example.org", "=primary", "=any").
		Replace(report["uri"])
	d.mustRunInPod("us1", `psql -XAtc 'select 1' '`+outside+`&hostaddr=127.0.0.1'`)

	run("certs rotate --ca --auto-approve")
	assert.Equal(t, strings.Count(d.secret("shop")["ca.crt"], "BEGIN"), 2)
	d.waitForCommits()
	run("certs rotate --finish --auto-approve")
	d.waitForCommits()
	commands := subprocess.ShellCommands(mustReadFile(t, "../../../../docs/guides/postgres-roles.md"), "")
	assert.Equal(t, len(commands), 2)
	run(strings.TrimPrefix(commands[1], "quorate ") + " --auto-approve --report " + filepath.Join(dir, "rotation.json"))
	commits, last := d.waitForCommits(), d.secret("shop")
	assert.Assert(t, last["password"] != first["password"] && !strings.Contains(last["ca.crt"], first["ca.crt"]))
	assert.Equal(t, last["next-password"], "")
	d.mustKubectl("us1", "create", "namespace", "web")
	d.runInShell(strings.NewReplacer("use1", "us1", "bank", "owned").Replace(commands[0]))
	copied := d.runInShell("kubectl --context us1 -n web get secret owned-role-shop -o jsonpath={.data.uri} | base64 -d")
	assert.Assert(t, copied == last["uri"])
	assert.Equal(t, len(lists.Difference(commits, strings.Fields(d.inShop("select n from commits")))), 0)
	d.keep(tofu("apply -auto-approve"))
	d.keep(tofu("plan -detailed-exitcode"))
	assert.Equal(t, tofu("output -raw ca").Stdout, last["ca.crt"])

	d.inShop("alter role shop connection limit 1 nologin")
	assert.Assert(t, cmp.Contains(d.keep(operator.expectExit(2, "plan", "--detailed-exitcode")), "NOLOGIN"))
	run("apply --auto-approve --log-level debug")
	d.expectEmptyPlan()
	run("render --out " + filepath.Join(dir, "rendered"))
	d.expectNowhere([]string{dir, d.stateDir}, first["password"], last["password"], supplied, "SCRAM-SHA-256$")
}

// expectNowhere searches the output, the files, the logs and every object other than the Secrets.
func (d *rolesTest) expectNowhere(dirs []string, texts ...string) {
	places := map[string]string{"the output": d.output.String()}
	for _, cluster := range d.clusters() {
		kinds := lists.Difference(strings.Fields(d.mustKubectl(cluster, "api-resources", "--namespaced", "--verbs=list", "-o", "name")),
			[]string{"secrets"})
		places["the objects of "+cluster] = d.mustKubectl(cluster, "get", strings.Join(kinds, ","), "-o", "json")
		for pod := range strings.FieldsSeq(d.mustKubectl(cluster, "get", "pods", "-o", "name")) {
			places[cluster+"/"+pod] = d.mustKubectl(cluster, "logs", pod, "--all-containers")
		}
	}
	for _, dir := range dirs {
		assert.NilError(d.t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() {
				var data []byte
				data, err = os.ReadFile(path)
				places[path] = string(data)
			}
			return err
		}))
	}
	assert.Assert(d.t, len(places) > 20)
	for place, content := range places {
		for i, text := range texts {
			encoded := base64.StdEncoding.EncodeToString([]byte(text))
			assert.Check(d.t, !strings.Contains(content, text) && !strings.Contains(content, encoded), "text %d is in %s", i, place)
		}
	}
}
