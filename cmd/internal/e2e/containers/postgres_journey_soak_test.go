//go:build soak

package containers

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/drill"
)

// journey is one deployment, which gains every optional feature and then meets every routine operation and failure.
type journey struct {
	*postgresDeployment
	tofu func(args string) subprocess.Result
	// clients write until the end. The first has a certificate, and the second only the connection Secret of a declared role.
	clients []*workloadClient
	changes string // the file to which a consumer of logical replication writes the second client's commits
}

func TestPostgresJourney(t *testing.T) {
	j := &journey{postgresDeployment: asPostgres(newDrainDeployment(t, "journey"))}
	j.takeOver(j.installWithRelease())
	j.enableWebhook(j.clients[0])
	j.enableOtherFeatures()
	for _, step := range []struct {
		name string
		run  func()
	}{
		{"an upgrade", j.upgrade},
		{"three drains", func() { assert.Equal(t, j.drainAllClusters(), 1) }},
		{"a stalled primary", j.stallPrimary},
		{"a region-loss drill", j.loseRegion},
		{"a restore drill", j.restore},
	} {
		j.beginPhase(step.name)
		step.run()
		j.expectEverythingWorks()
	}

	j.beginPhase("after it")
	for _, c := range j.clients {
		c.waitForWrites(5)
		assertNoWriteLossOrStall(t, c.stopAndCollectResults())
	}
	stored := strings.Fields(j.inShop("select n from commits"))
	eventually(t, "the consumer has exactly the stored rows", func() string {
		received := j.receivedRows()
		return strings.Join(append(lists.Difference(stored, received), lists.Difference(received, stored)...), " ")
	})
	j.expectEmptyPlan()
	j.tofu("plan -detailed-exitcode")
}

func (j *journey) beginPhase(name string) {
	j.t.Log("== " + name)
	for _, c := range j.clients {
		c.waitForWrites(5)
		c.beginPhase(name)
	}
}

func (j *journey) applyWithTerraform() {
	j.t.Helper()
	j.t.Log(j.tofu("apply -auto-approve -no-color").Stdout)
	j.tofu("plan -detailed-exitcode")
}

// installWithRelease uses the release's binary, Terraform module and DNS servers. It returns Terraform's directory.
func (j *journey) installWithRelease() (dir string) {
	released := j.asCommit(lastUnpackedRelease)
	j.sandbox.mustRunSandboxCLI(j.t, "load-image", "quorate.test/quorate:released", released.program)
	j.loadImage("17.6", postgresRoot(j.t, "17.6"))
	j.useEndpoints()
	j.useRevision2()
	j.writeTopology(func(s *topologySettings) {
		s.Tag, s.QuorateTag, s.CPU, s.Storage, s.PodSecurity = "17.6", "released", "100m", "2Gi", "restricted"
	})
	j.addDistances("1gbit")
	j.tofu, dir = released.newTerraform(strconv.Quote(j.sandbox.kubeconfig), connectionOutputs)
	j.applyWithTerraform()
	released.createClientUser()
	released.serviceConnectionString = j.tofu("output -raw service_uri").Stdout
	j.clients = append(j.clients, released.startEndpointClient("us1"))
	return dir
}

// takeOver follows docs/guides/upgrading-quorate.md.
func (j *journey) takeOver(dir string) {
	j.beginPhase("this version takes over")
	j.writeTerraformFiles(dir, strconv.Quote(j.sandbox.kubeconfig), connectionOutputs)
	j.tofu("init")
	j.applyWithTerraform()
	j.waitForDiagnosis("no restart is pending", diagnosedStatus.isWellAndRestarted)
	before := j.processes()
	j.writeTopology(func(s *topologySettings) { s.QuorateTag = "" })
	j.applyWithTerraform()
	j.expectExit(0, "tokens", "renew")
	j.expectEmptyPlan()
	assert.DeepEqual(j.t, j.processes(), before)
	j.connectionString = j.tofu("output -raw uri").Stdout
	expectNoLostCommit(j.startClient("application"))
}

// enableOtherFeatures uses a single run.
func (j *journey) enableOtherFeatures() {
	j.beginPhase("the other features are enabled")
	j.useRepository(j.startRepository(), "uploader")
	j.writeTopology(func(s *topologySettings) {
		s.Clusters[2].ExtraFields = "readReplicas: 1"
		s.ExtraSpec += "\n  logicalReplication: enabled\n  databases: [{name: shop, owner: shop}]\n  roles: [{name: shop}]"
	})
	j.applyWithTerraform()

	j.inShop("create table commits (n bigint primary key); alter table commits owner to shop; " +
		"create role consumer login replication password 'secret'")
	j.inShop("select pg_create_logical_replication_slot('changes', 'test_decoding', failover => true)")
	uri := j.mustKubectl("ap1", "get", "secret", "journey-role-shop", "-o", "go-template={{.data.uri | base64decode}}")
	uri = strings.Replace(uri, "/etc/database/", "/mnt/", 1)
	j.clients = append(j.clients, j.startClientAt("ap1-n0", uri, j.clusterDNS("ap1")))
	j.startConsumer(regexp.MustCompile(`//.*@`).ReplaceAllString(uri, "//consumer:secret@"))
	j.expectEverythingWorks()
}

// startConsumer runs pg_recvlogical in place of the program of client.sh.
func (j *journey) startConsumer(uri string) {
	dir := j.t.TempDir()
	j.expectExit(0, "certs", "client", "app", "--output-dir", dir)
	script := filepath.Join(j.t.TempDir(), "client.sh")
	assert.NilError(j.t, os.WriteFile(script, []byte(mustReadFile(j.t, clientScript)), 0o600))
	assert.NilError(j.t, os.WriteFile(filepath.Join(script, "../client.py"), []byte(mustReadFile(j.t, "testdata/consumer.py")), 0o600))
	j.changes = filepath.Join(dir, "client.jsonl")
	assert.NilError(j.t, os.WriteFile(j.changes, nil, 0o600))
	consumer := j.sandbox.startOnExternalHost(j.t, "eu1-n0", "sh", script, j.rootfs, dir, uri, j.clusterDNS("eu1"))
	j.t.Cleanup(func() {
		_ = consumer.Signal(syscall.SIGTERM) // it may have exited
		j.t.Log("the consumer's output:\n" + consumer.Output())
	})
}

func (j *journey) receivedRows() []string {
	inserts := regexp.MustCompile(`commits: INSERT: n\[bigint]:(\d+)\n`).FindAllStringSubmatch(mustReadFile(j.t, j.changes), -1)
	return lists.Map(inserts, func(match []string) string { return match[1] })
}

// expectEverythingWorks uses each feature, and then expects a status without warnings.
func (j *journey) expectEverythingWorks() {
	j.t.Helper()
	j.waitUntilHealthy()
	for _, c := range j.clients {
		c.waitForWrites(5)
	}
	latest := j.inShop("select max(n) from commits")
	eventually(j.t, "the consumer has the latest row", func() string {
		return strings.Join(lists.Difference([]string{latest}, j.receivedRows()), "")
	})
	eventually(j.t, "the read replica has the latest row", func() string {
		return failureOf(j.inReader("ap1", "psql -U postgres -d shop -Atc 'table commits' | grep -x "+latest))
	})
	j.expectLocalReads("ap1")
	eventually(j.t, "the proxy uses the read replica as well as the member", func() string {
		const isUp = `haproxy_server_status{proxy="near",server="journey-read-0.ap1",state="UP"} 1`
		return strings.Join(lists.Difference([]string{isUp}, strings.Split(j.get("ap1", "-proxy", 8404), "\n")), "")
	})
	j.archiveNow()
	j.waitUntilRecoverable()
	j.waitUntilCoordinated()
	j.waitForDiagnosis("nothing is reported", func(s diagnosedStatus) bool { return s.State == "well" && len(s.Warnings) == 0 })
}

func (j *journey) upgrade() {
	j.expectSetting("server_version_num", "170006")
	j.writeTopology(func(s *topologySettings) { s.Tag = "17" })
	j.applyWithTerraform()
	version := j.inReader("ap1", `psql -U postgres -Atc "show server_version_num"`).Stdout
	assert.Assert(j.t, version > "170006\n", version)
	j.expectSetting("server_version_num", strings.TrimSpace(version))
}

func (j *journey) stallPrimary() {
	primary := j.primaryCluster()
	thaw := j.freezeVolume(primary)
	eventually(j.t, "a standby is promoted", func() string {
		states := lists.Map(lists.Difference(j.clusters(), []string{primary}), func(c string) string {
			return j.query(c, "select pg_is_in_recovery()")
		})
		return strings.Join(lists.Difference([]string{"f"}, states), "")
	})
	j.beginPhase("the volume is thawed")
	thaw()
}

func (j *journey) loseRegion() {
	r := j.reportOf(0, regionLoss(j.regionOf(j.primaryCluster()), "--write", "--duration", "50s")...)
	assert.Equal(j.t, r.Drill.Verdict, drill.Passed)
}

// restore replays the archive across every timeline of the journey.
func (j *journey) restore() {
	counted := strings.Split(j.inShop("select count(*), max(n) from commits"), "|")
	j.archiveNow()
	r := j.reportOf(0, "drill", "run", "restore", "--auto-approve", "--query-database", "shop", "--query",
		fmt.Sprintf("select count(*) >= %s from commits where n <= %s", counted[0], counted[1])).Restore
	assert.Assert(j.t, r.Verdict == drill.Passed && r.Restored.QueryResult == "true", "%+v", r)
}
