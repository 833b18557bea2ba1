//go:build soak

package containers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// The first deployment is followed by the commands of PostgreSQL's guide. The last one loads the dump into the emptied deployment.
func TestPostgresGuide(t *testing.T) {
	user := followFirstDeployment(t, "PostgreSQL", 1)
	assert.NilError(t, os.WriteFile(filepath.Join(user.dir, "shop.sql"), []byte("create table orders as select 42 as n;\n"), 0o600))
	// Before Kubernetes 1.35, a pod's name has its availability zone.
	pod := strings.TrimSpace(user.runInShell("kubectl --context eu1 -n bank get pods -l app.kubernetes.io/component=database -o name"))
	user.checkDumps("kubectl --context eu1 -n bank exec " + pod + " -- ")
	inSandbox := strings.NewReplacer("use1", "eu1", "bank-0", pod, `'\password web'`, `"alter role web password 'secret'"`)
	for _, command := range subprocess.ShellCommands(mustReadFile(t, postgresGuide), "") {
		if strings.Contains(command, "< all.sql") {
			user.runInShell("quorate sql --execute 'drop database shop'")
		}
		if !strings.Contains(command, "pg_ctl start") { // the server is running; TestPostgresHealthProblems covers this
			user.runInShell(inSandbox.Replace(command))
		}
	}
	assert.Equal(t, user.runInShell("quorate sql -- --dbname shop -Atc 'table orders'"), "42\n")
	assert.Equal(t, user.runInShell(`quorate sql -- --dbname shop -Atc "select count(*), to_regrole('\"Ana B\"') from items"`),
		"300000|\"Ana B\"\n")
}

// checkDumps writes the other files that the guide loads, with the real programs. They are far larger than the buffers of an exec.
func (d *etcdDeployment) checkDumps(inPod string) {
	d.t.Helper()
	d.runInShell(`set -e; quorate sql --execute 'create database source'; quorate sql --execute 'create role "Ana B" login'
		quorate sql -- -d source -c 'create table items as select n, md5(n::text) from generate_series(1, 300000) n'
		for _ in {1..60}; do ` + inPod + `psql -U postgres -d source -c 'table items limit 0' && break; sleep 1; done
		for format in plain custom tar; do ` + inPod + `pg_dump -U postgres --format $format source > shop.$format; done
		cp shop.custom shop.dump; gzip -k shop.plain; head -c 3000000 shop.plain.gz > truncated.gz
		` + inPod + `pg_dumpall -U postgres --roles-only | grep -E '^(CREATE|ALTER) ROLE (postgres|"Ana B")' > roles.sql
		quorate sql --execute 'drop role "Ana B"'`)
	for _, load := range []string{"%s < shop.tar", "%s < shop.plain.gz", "(sleep 10; cat shop.custom) | %s"} {
		d.runInShell("quorate sql -- -d source -c 'drop table items' && " + fmt.Sprintf(load, "quorate sql -- -d source"))
		assert.Equal(d.t, d.runInShell("quorate sql -- -d source -Atc 'select count(*) from items'"), "300000\n", load)
	}
	for command, code := range map[string]int{
		"%s < shop.plain": 18, "%s < shop.custom": 18, "yes 'select x;' | %s": 18, "yes | %s -c 'select 1'": 0,
		"%s -c 'create schema s; alter table items set schema s' -f - < truncated.gz; code=$?; " +
			"quorate sql -- -d source -c 'drop table if exists items; alter table s.items set schema public' >&2; (exit $code)": 10,
	} {
		exited := d.runInShell("{ " + fmt.Sprintf(command, "timeout 120 quorate sql -- -d source") + "; } >&2; echo $?")
		assert.Equal(d.t, exited, fmt.Sprintln(code), command)
	}
	d.runInShell("quorate sql --execute 'drop database source'")
}

func TestFirstDeploymentOfEtcd(t *testing.T) {
	user := followFirstDeployment(t, "etcd", 2)
	assert.Equal(t, user.runInShell("quorate client -- get greeting --print-value-only"), "hello\n")
}

// followFirstDeployment runs the page's commands in new clusters, and returns the user with the roles that it names. The sandbox has no
// registry: its nodes already have etcd and CoreDNS, and the other images are loaded.
func followFirstDeployment(t *testing.T, database string, nodes int) *etcdDeployment {
	skipUnlessConfigured(t)
	stopSharedSandbox()
	f := newContainerSandbox("first")
	t.Cleanup(f.stop)
	f.nodes = nodes
	assert.NilError(t, f.startClusters())
	d := &postgresDeployment{etcdDeployment: newEtcdDeploymentIn(t, f, "bank")}
	assert.NilError(t, os.Remove(d.topologyPath()))
	user, version := d.etcdDeployment, ""
	for _, command := range subprocess.ShellCommands(mustReadFile(t, "../../../../docs/guides/first-deployment.md"), database) {
		command = strings.NewReplacer("registry.example.com", "quorate.test", "v1.0.0", version,
			"quorate apply", "quorate apply --auto-approve").Replace(command)
		switch {
		case strings.HasPrefix(command, "make image IMAGE=quorate.test/quorate:"):
			f.mustRunSandboxCLI(t, "load-image", "quorate.test/quorate:"+version, binaryPaths.quorate)
		case strings.HasPrefix(command, "docker build") && database == "PostgreSQL":
			d.loadImage("17.12", postgresRoot(t, ""))
		case strings.HasPrefix(command, "make image IMAGE=quorate.test/haproxy:") && database == "PostgreSQL":
			d.loadProxyImage("3.2")
		case strings.HasPrefix(command, "quorate "):
			t.Logf("$ %s\n%s", command, user.runInShell(command))
		}
		if strings.HasPrefix(command, "quorate init") {
			version = regexp.MustCompile(`image: quorate.test/quorate:(\S+)`).FindStringSubmatch(mustReadFile(t, d.topologyPath()))[1]
			d.applyAdministratorObjects()
			d.restrictNamespaces("apply", "probe", "sql")
			user = d.withRoles("apply", "probe")
		}
	}
	user.runInShell("quorate status --check")
	return d.withRoles("apply", "sql")
}

const (
	postgresGuide = "../../../../docs/guides/postgres.md"
	backupGuide   = "../../../../docs/guides/postgres-backups.md"
	recoveryGuide = "../../../../docs/guides/postgres-recovery.md"
)

// runGuideCommand runs the first line of a page that has the prefix, with pairs of replacements.
func (d *workspace) runGuideCommand(page, prefix string, replacements ...string) {
	d.t.Helper()
	command := regexp.MustCompile(`(?m)^ *` + regexp.QuoteMeta(prefix) + `.*`).FindString(mustReadFile(d.t, page))
	assert.Assert(d.t, command != "", "%s has no command %q", page, prefix)
	d.runInShell(strings.NewReplacer(replacements...).Replace(command))
}

func (d *workspace) runInShell(command string) string {
	d.t.Helper()
	cmd := exec.CommandContext(d.t.Context(), "bash", "-c", command)
	path := strings.Join([]string{filepath.Dir(binaryPaths.quorate), filepath.Dir(binaryPaths.kubectl), os.Getenv("PATH")}, ":")
	cmd.Dir, cmd.Env = d.dir, append(os.Environ(), "PATH="+path, "KUBECONFIG="+d.sandbox.kubeconfig, "XDG_STATE_HOME="+d.stateDir)
	r := subprocess.Run(d.t, cmd)
	assert.Equal(d.t, r.Code, 0, "%s: %s%s", command, r.Stdout, r.Stderr)
	return r.Stdout
}
