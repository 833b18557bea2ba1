//go:build soak

package containers

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/dbimport"
)

const (
	importGuide  = "../../../../docs/guides/postgres-import.md"
	upgradeGuide = "../../../../docs/guides/postgres-major-upgrade.md"
	logicalGuide = "../../../../docs/guides/postgres-logical-replication.md"
)

func TestPatroniImport(t *testing.T) {
	skipUnlessConfigured(t)
	runPatroniTests(t, "testdata/patroni_import.py", "", "OUTSIDE_ROOTFS="+postgresRoot(t, "14"))
}

func TestPatroniSchemas(t *testing.T) {
	skipUnlessConfigured(t)
	runPatroniTests(t, "testdata/patroni_schemas.py", "", "OUTSIDE_ROOTFS="+postgresRoot(t, "14"))
}

func TestPatroniLogical(t *testing.T) {
	skipUnlessConfigured(t)
	runPatroniTests(t, "testdata/patroni_logical.py", "")
}

// standalone is a pod in ap1 with a PostgreSQL that quorate does not manage. It also runs the applications.
type standalone struct {
	*postgresDeployment
	address string
}

func (d *postgresDeployment) startStandalone(tag string) standalone {
	d.t.Helper()
	d.mustKubectl("ap1", "run", "standalone", "--image=quorate.test/postgres-patroni:"+tag,
		"--override-type=strategic", `--overrides={"spec": {"terminationGracePeriodSeconds": 1, "containers": [{"name": "standalone",
			"securityContext": {"runAsUser": 999, "runAsNonRoot": true, "allowPrivilegeEscalation": false,
			"capabilities": {"drop": ["ALL"]}, "seccompProfile": {"type": "RuntimeDefault"}}}]}}`, "--command", "--", "bash", "-ec",
		`PATH=$(echo /usr/lib/postgresql/*/bin):$PATH; cd /tmp; initdb -D data -U postgres --no-sync --encoding=UTF8
		echo 'host all all all scram-sha-256' >> data/pg_hba.conf
		exec postgres -D data -k /tmp --listen_addresses='*' --wal_level=logical --fsync=off --max_wal_size=256MB --max_slot_wal_keep_size=8GB`)
	s := standalone{postgresDeployment: d}
	eventually(d.t, "the standalone server runs", func() string { return failureOf(s.try("pg_isready")) })
	s.address = d.mustKubectl("ap1", "get", "pod", "standalone", "-o", "jsonpath={.status.podIP}")
	return s
}

func (s standalone) try(command string) subprocess.Result {
	return s.sandbox.kubectl(s.t, "ap1", "exec", "-n", s.settings.Name, "standalone", "--", "bash", "-ec",
		"PATH=$(echo /usr/lib/postgresql/*/bin):$PATH; cd /tmp; export PGHOST=/tmp PGUSER=postgres PGPASSWORD=secret; "+command)
}

func (s standalone) shell(command string) string {
	s.t.Helper()
	r := s.try(command)
	assert.Equal(s.t, r.Code, 0, "%s: %s", command, r.Stderr)
	return strings.TrimSpace(r.Stdout)
}

func shopScript(t *testing.T, rows int) string {
	return fmt.Sprintf("\\set rows %d\n%s", rows, mustReadFile(t, "testdata/import_shop.sql"))
}

// keepOrdering starts an application that writes to the first server that accepts it, and logs the time and the ID of each order.
func (s standalone) keepOrdering(hosts ...string) {
	s.shell(`(while [ ! -e stop ]; do for host in ` + strings.Join(hosts, " ") + `; do
		id=$(timeout 20 psql -XAtq "host=$host user=app dbname=shop connect_timeout=2" -c "insert into orders (tenant, day, note)
			values ('app', '2026-01-01', 'new') returning id") && echo "$EPOCHREALTIME $id" >> orders && break
		done; sleep 0.1; done; touch stopped) > /dev/null 2>&1 &`)
}

// stopOrdering returns the acknowledged orders, and the longest pause after a number of them.
func (s standalone) stopOrdering(since int) (ids []string, pause float64) {
	s.waitForOrders()
	var previous float64
	for i, line := range strings.Split(s.shell("touch stop; until [ -e stopped ]; do sleep 0.1; done; cat orders"), "\n") {
		text, id, _ := strings.Cut(line, " ")
		at, err := strconv.ParseFloat(text, 64)
		if assert.NilError(s.t, err); i >= since && i > 0 {
			pause = max(pause, at-previous)
		}
		ids, previous = append(ids, id), at
	}
	assert.Equal(s.t, len(lists.SortedUnique(ids)), len(ids))
	return ids, pause
}

func (s standalone) waitForOrders() (count int) {
	read := func() int { n, _ := strconv.Atoi(s.shell("touch orders; wc -l < orders")); return n }
	before := read()
	eventually(s.t, "orders are acknowledged", func() string {
		if count = read(); count < before+5 {
			return fmt.Sprint(count-before, " new ones")
		}
		return ""
	})
	return count
}

func (d *postgresDeployment) endpointHost() string {
	return d.settings.Name + "-public." + d.settings.Name + ".svc"
}

const newOrders = "select id from sales.orders where note = 'new'"

func (d *postgresDeployment) inShop(statement string) string {
	d.t.Helper()
	return strings.TrimSpace(d.runInShell(`quorate sql -- -d shop -Atc "` + statement + `"`))
}

func (d *postgresDeployment) importState() dbimport.State {
	d.t.Helper()
	report, err := dbimport.ParseReport(d.expectExit(0, "import", "status", "shop", "--output", "json").Stdout)
	assert.NilError(d.t, err)
	return report.Imports[0].State
}

func (d *postgresDeployment) failOver() {
	d.t.Helper()
	primary := d.primaryCluster()
	d.mustKubectl(primary, "-n", d.settings.Name, "exec", d.firstPodName(), "--", "bash", "-c", "kill -STOP -1")
	eventually(d.t, "another replica is promoted", func() string {
		isPromoted := func(c string) bool { return c != primary && d.query(c, "select pg_is_in_recovery()") == "f" }
		if slices.ContainsFunc(d.clusters(), isPromoted) {
			return ""
		}
		return "all are standbys"
	})
	d.inPod(primary, "kill -KILL -1")
	d.waitUntilHealthy()
}

// cutOver expects every acknowledged order in the new database.
func (d *postgresDeployment) cutOver(s standalone, guide string) {
	d.t.Helper()
	since := s.waitForOrders()
	d.t.Log(d.expectExit(0, "import", "cutover", "shop", "--dry-run").Stdout)
	d.runGuideCommand(guide, "quorate import cutover", "shop", "shop --auto-approve")
	ids, pause := s.stopOrdering(since)
	d.t.Logf("%s%d orders, with a pause of %.1fs", d.expectExit(0, "import", "status").Stdout, len(ids), pause)
	stored := d.inShop(newOrders)
	assert.DeepEqual(d.t, len(lists.Difference(ids, strings.Fields(stored))), 0)
	assert.Equal(d.t, d.importState(), dbimport.Done)
}

// checkStalledImport follows the remedy for a change that conflicts with a row of the target.
func (d *postgresDeployment) checkStalledImport(s standalone) {
	const insert = "insert into sales.people (id, name) values (1000, 'twice')"
	d.inShop(insert)
	s.shell(`psql -d shop -c "` + insert + `"`)
	eventually(d.t, "the import stalls", func() string { return strings.TrimPrefix(string(d.importState()), string(dbimport.Stalled)) })
	status := d.expectExit(1, "import", "status", "shop", "--wait", "1h").Stdout
	d.t.Log(status)
	assert.Assert(d.t, cmp.Regexp(`(?s)people_pkey.*sales\.people`, status))
	d.inShop("delete from sales.people where id = 1000")
	d.expectExit(0, "import", "start", "shop", "--auto-approve")
	d.expectExit(0, "import", "status", "shop", "--wait", "5m")
}

func TestPostgresImport(t *testing.T) {
	d := newPostgresDeployment(t, "moved")
	d.useEndpoints()
	d.loadImage("14", postgresRoot(t, "14"))
	d.writeTopology(func(s *topologySettings) {
		s.Storage, s.FailoverTimeout, s.Parameters = "8Gi", "20s", "max_wal_size: 256MB"
	})
	d.restrictNamespaces("apply")
	s := d.startStandalone("14")
	s.shell("psql -q -v ON_ERROR_STOP=1 <<'END'\n" + shopScript(t, 1_000_000) + "alter role importer password 'in no output';\nEND")
	assert.Equal(t, s.shell(`psql -Atc "select pg_database_size('shop') > 1e9"`), "t")
	d.applyAndReadConnectionString()
	s.keepOrdering(s.address, d.endpointHost())

	operator := d.withRoles("apply")
	assert.DeepEqual(t, operator.refusalCodes("import", "check", "shop"), []string{"import-obstacle"})
	assert.NilError(t, os.WriteFile(filepath.Join(d.dir, "password"), []byte("in no output\n"), 0o600))
	for _, cluster := range d.clusters() {
		d.runGuideCommand(importGuide, "kubectl", "use1", cluster, "bank", "moved", "old.example.com", s.address,
			"--from-file=ca.crt", "--from-literal=sslmode=disable")
	}
	plan := operator.expectExit(0, "import", "check", "shop").Stdout
	t.Log(plan)
	assert.Assert(t, strings.Contains(plan, "CREATE PUBLICATION") && !strings.Contains(plan, "in no output"))
	assert.DeepEqual(t, operator.refusalCodes("import", "check", "shop", "--rename-role", "app=quorate"), []string{"import-obstacle"})
	start := func() { operator.runGuideCommand(importGuide, "quorate import start", "shop", "shop --auto-approve") }
	d.killAtStep("Copy database shop", "import", "start", "shop", "--auto-approve")
	start()
	assert.DeepEqual(t, operator.refusalCodes("import", "check", "shop", "--exclude-table", "sales.notes"), []string{"import-obstacle"})
	assert.Equal(t, d.importState(), dbimport.Copying)
	d.failOver()
	assert.Equal(t, d.importState(), dbimport.State("failed"))
	start()
	operator.runGuideCommand(importGuide, "quorate import status")
	d.expectExit(0, "sql", "--execute", "checkpoint") // without an archive, a rewind cannot go back to the WAL of the copy
	d.waitUntilHealthy()
	d.failOver()
	assert.Assert(t, cmp.Contains(d.run("status", "--timeout", "20s").Stdout, "import-interrupted"))
	start()
	d.checkStalledImport(s)
	d.expectExit(0, "sql", "--execute", "alter role app password 'secret'")
	last := s.waitForOrders()
	d.cutOver(s, importGuide)

	checksum := fmt.Sprintf("select count(*), sum(hashtextextended(o::text, 0)) from sales.orders o where id <= %d", 1_000_000+last)
	assert.Equal(t, d.inShop(checksum), s.shell("PGOPTIONS=--statement_timeout=0 psql -d shop -Atc '"+checksum+"'"))
	assert.Assert(t, cmp.Contains(d.expectExit(0, "history").Stdout, "import of shop: cutover"))
	d.expectEmptyPlan()
}

// Two consumers follow a deployment through its endpoint. It is then upgraded to the next major version.
func TestPostgresLogicalReplicationAndMajorUpgrade(t *testing.T) {
	old := newPostgresDeployment(t, "elder")
	old.useEndpoints()
	old.writeTopology(func(s *topologySettings) { s.FailoverTimeout, s.CPU = "20s", "100m" })
	old.applyAndReadConnectionString()
	old.writeTopology(func(s *topologySettings) { s.ExtraSpec = "logicalReplication: enabled" })
	old.mustRunAndLog("apply", "--auto-approve")
	old.expectSetting("wal_level", "logical")
	old.runInShell("quorate sql <<'END'\n" + shopScript(t, 1000) + "drop role importer;\nEND")
	old.runGuideCommand(logicalGuide, "quorate sql -- --dbname", "for all tables", "for table sales.orders")
	old.runGuideCommand(logicalGuide, "quorate sql --execute", `'\password consumer'`, `"alter role consumer password 'secret' bypassrls"`)
	old.runInShell(`quorate sql -- -d shop -c "select pg_create_logical_replication_slot('stream', 'test_decoding', failover => true)"`)

	s, consumer := old.startStandalone("17"), "host="+old.endpointHost()+" user=consumer password=secret dbname=shop"
	s.shell(`psql -c 'create schema sales' -c 'create table sales.orders_2025 (id bigint primary key, tenant text, day date, note text)' \
		-c 'create table sales.orders_2026 (like sales.orders_2025 including all)' \
		-c "create subscription copy connection '` + consumer + `' publication changes with (failover = true)"
		(while :; do pg_recvlogical -d '` + consumer + `' -S stream --start -f changes -F 1 -s 1 -n || sleep 1; done) > /dev/null 2>&1 &`)
	s.keepOrdering(old.endpointHost())
	for range 2 {
		s.waitForOrders()
		old.waitForDiagnosis("the slots are synchronised", func(s diagnosedStatus) bool { return !strings.Contains(s.text, `"slot-`) })
		old.failOver()
	}
	old.mustRunAndLog("restart", "--auto-approve")
	ids, _ := s.stopOrdering(0)
	stored := strings.Fields(old.inShop(newOrders))
	for _, read := range []string{
		`psql -Atc "select id from sales.orders_2026 where note = 'new'"`, `grep -oP 'INSERT: id\[bigint]:\K\d+' changes`,
	} {
		eventually(t, "the consumer has exactly the stored orders", func() string {
			received := strings.Fields(s.shell(read))
			return strings.Join(append(lists.Difference(ids, received), lists.Difference(received, stored)...), " ")
		})
	}

	d := newPostgresDeployment(t, "newer")
	d.loadImage("18", postgresRoot(t, newestPostgres))
	d.useEndpoints()
	d.writeTopology(func(s *topologySettings) { s.Tag, s.CPU = "18", "100m" })
	d.applyAndReadConnectionString()
	s.shell("rm stop stopped")
	s.keepOrdering(old.endpointHost(), d.endpointHost())
	assert.NilError(t, os.WriteFile(filepath.Join(d.dir, "password"), []byte("other"), 0o600))
	for _, command := range subprocess.ShellCommands(mustReadFile(t, upgradeGuide), "") {
		for i, cluster := range d.clusters() {
			if !strings.Contains(command, "cutover") && (i == 0 || strings.Contains(command, "create secret")) {
				d.runInShell(strings.NewReplacer("use1", cluster, "bank18", "newer", "bank", "elder", "old.yaml", old.topologyPath(),
					`'\password importer'`, `"alter role importer password 'other'"`,
					"start shop", "start shop --auto-approve").Replace(command))
			}
		}
	}
	d.cutOver(s, upgradeGuide)
	assert.Assert(t, strings.HasPrefix(d.query("eu1", "show server_version"), "18."))
}
