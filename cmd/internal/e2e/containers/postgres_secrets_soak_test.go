//go:build soak

package containers

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// Every character class that a supplied password may have.
const usablePassword = "s3cr\u00e9t '\"\\ $(x) %41&+#?/:@=;\u0436\u4e2d"

// loginWithSecret connects with libpq and with JDBC from a node, and expects both to reach a server in the given state.
func (d *rolesTest) loginWithSecret(role, password, isReadOnly string) {
	d.t.Helper()
	const inImage = `mount --bind "$1" "$0/mnt"; mount --bind "$1/resolv.conf" "$0/etc/resolv.conf"; mount --rbind /dev "$0/dev"
		mount -t proc proc "$0/proc"; shift; exec chroot "$0" env -C /mnt -i PATH=/usr/bin LC_ALL=C.UTF-8 "$@"`
	const libpq = `import os, psycopg2, sys
cursor = psycopg2.connect(sys.argv[1]).cursor()
cursor.execute("select current_user || ' ' || current_setting('transaction_read_only')")
print(cursor.fetchone()[0])`
	dir, secret := d.t.TempDir(), d.secret(role)
	for name, text := range map[string]string{
		"resolv.conf": "nameserver " + d.settings.Clusters[1].DNSServer + "\nsearch cluster.local\noptions ndots:5\n",
		"ca.crt":      secret["ca.crt"], "JdbcLogin.java": mustReadFile(d.t, "testdata/drivers/JdbcLogin.java"),
	} {
		assert.NilError(d.t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	for key, argv := range map[string][]string{
		"uri": {"python3", "-c", libpq}, "jdbc-uri": {"java", "-cp", "/usr/share/java/postgresql.jar", "JdbcLogin.java"},
	} {
		args := []string{"run", "--at", "us1-n0", "--", "unshare", "--mount", "sh", "-ec", inImage, debianRoot(d.t, "clients"), dir}
		args = append(append(append(args, "PGPASSWORD="+password), argv...), strings.ReplaceAll(secret[key], "/etc/database/", "/mnt/"))
		r := subprocess.Run(d.t, d.sandbox.sandboxCommand(args...))
		assert.Check(d.t, strings.TrimSpace(r.Stdout) == role+" "+isReadOnly, "%s of %s: %s%s", key, role, r.Stdout, r.Stderr)
	}
}

func TestPostgresRolesSecretsWorkWithDrivers(t *testing.T) {
	d := &rolesTest{postgresDeployment: newPostgresDeployment(t, "logins")}
	declare := func(annotations, more string) {
		d.writeTopology(func(s *topologySettings) {
			s.ExtraSpec = "databases: [{name: shop, owner: shop}]\n  roles: [{name: shop, secretAnnotations: {" + annotations + "}}" +
				more + "]"
		})
	}
	supply := func(password string) {
		for _, cluster := range d.clusters() {
			d.mustKubectl(cluster, "delete", "secret", "mine", "--ignore-not-found")
			d.mustKubectl(cluster, "create", "secret", "generic", "mine", "--from-file=password="+d.writeScratchFile(password))
		}
	}
	annotations := func() string {
		return d.mustKubectl("us1", "get", "secret", "logins-role-shop", "-o", "jsonpath={.metadata.annotations}")
	}
	declare("example.com/copy-to: web", "")
	d.mustApply()
	assert.Equal(t, annotations(), `{"example.com/copy-to":"web"}`)
	d.mustKubectl("us1", "annotate", "secret", "logins-role-shop", "foreign=kept")
	d.expectEmptyPlan()

	d.sql("create role adopted login password 'its own'; create role report; alter role report set default_transaction_read_only = on")
	declare("", ", {name: adopted}, {name: report, passwordSecret: mine}")
	supply("typed with echo\n")
	d.expectExit(17, "apply", "--auto-approve") // the other changes apply
	assert.DeepEqual(t, d.refusalCodes("apply", "--auto-approve"), []string{"account-refused"})
	supply(usablePassword)
	for _, hasEndpoint := range []bool{false, true} {
		if hasEndpoint {
			d.useEndpoints()
		}
		d.mustRunAndLog("apply", "--auto-approve")
		d.loginWithSecret("shop", "ignored", "off")
		d.loginWithSecret("adopted", "its own", "off")
		d.loginWithSecret("report", "ignored", "on")
	}
	assert.Equal(t, annotations(), `{"foreign":"kept"}`)
	d.expectEmptyPlan()
}
