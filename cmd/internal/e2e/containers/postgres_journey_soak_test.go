//go:build soak

package containers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/regions"
)

// journey is one deployment, which gains every optional feature and then meets every routine operation and failure.
type journey struct {
	*postgresDeployment
	tofu func(args string) subprocess.Result
	// clients write until the end. The first has a certificate, and the second only the connection Secret of a declared role.
	clients []*workloadClient
	store   repository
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
		{"a cancelled commit", j.cancelCommit},
		{"a lost node", j.loseNode},
		{"a stalled primary", j.stallPrimary},
		{"a region-loss drill", j.loseRegion},
		{"the schedules", j.runSchedules},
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
	j.restoreIntoNewDeployment(stored)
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

// installWithRelease uses the release's binary, Terraform module, DNS servers and defaults. It returns Terraform's directory.
func (j *journey) installWithRelease() (dir string) {
	released := j.asCommit(lastReleaseWithStaticDefault)
	j.sandbox.mustRunSandboxCLI(j.t, "load-image", "quorate.test/quorate:released", released.program)
	j.loadImage("17.6", postgresRoot(j.t, "17.6"))
	j.useEndpoints()
	j.writeTopology(func(s *topologySettings) {
		s.Tag, s.QuorateTag, s.CPU, s.Storage, s.PodSecurity = "17.6", "released", "100m", "2Gi", "restricted"
		s.Class, s.Parameters = sizedStorageClass, "max_wal_size: 102MB, min_wal_size: 48MB"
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
	assert.Assert(j.t, len(j.mustPlan().Defaults) > 0)
	j.applyWithTerraform()
	assert.Equal(j.t, len(j.mustPlan().Defaults), 0)
	j.mustRunInPod("us1", "patronictl show-config | grep -x 'ttl: 20'")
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

const (
	journeyAccounts = "logicalReplication: enabled\n  databases: [{name: shop, owner: shop}]\n  roles: [{name: shop}]"
	// runSchedules starts the Jobs, because none is due for two hours. The monitors refresh less often, because their commands in the
	// replicas would saturate a machine with two slow cores.
	journeySchedules = `
  monitor: {}
  patches:
    - target: {kind: Deployment, name: quorate-monitor}
      patch: '- {op: add, path: /spec/template/spec/containers/0/args/-, value: --refresh-interval=2m}'
  schedules:
    renewal: {cron: "0 %d/6 * * *"}
    backup: {cron: "10 %d * * *"}
    drills: [{drill: restore, cron: "20 %[2]d * * *", query-database: shop, query: "select count(*) > 100 from commits"}]`
)

// enableOtherFeatures uses a single run.
func (j *journey) enableOtherFeatures() {
	j.beginPhase("the other features are enabled")
	j.store = j.startRepository()
	j.useRepository(j.store, "uploader")
	hour := time.Now().UTC().Add(3 * time.Hour).Hour()
	j.writeTopology(func(s *topologySettings) {
		s.Clusters[2].ExtraFields = "readReplicas: 1"
		s.ExtraSpec += "\n  " + journeyAccounts + fmt.Sprintf(journeySchedules, hour%6, hour)
	})
	j.applyWithTerraform()
	j.t.Cleanup(func() {
		if j.t.Failed() {
			j.t.Log(subprocess.Output(exec.Command(binaryPaths.kubectl, "--kubeconfig", j.sandbox.kubeconfig, "--context", "ap1", "-n",
				j.settings.Name, "logs", "journey-read-0", "--tail=300")))
		}
	})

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

// cancelScript fails if a cancelled commit returns while no standby can receive it.
const cancelScript = `set -e; export PGUSER=postgres
senders=$(psql -Atc "select pid from pg_stat_activity where backend_type = 'walsender'")
trap 'kill -CONT $senders' EXIT
kill -STOP $senders
PGAPPNAME=cancelled psql -c 'create table cancelled as select 1' &
cancel="select pg_cancel_backend(pid) from pg_stat_activity where application_name = 'cancelled' and wait_event = 'SyncRep'"
until [ "$(psql -Atc "$cancel")" = t ]; do [ $SECONDS -lt 20 ]; sleep 0.1; done
sleep 2
kill -0 $!
kill -CONT $senders
wait $!`

func (j *journey) cancelCommit() {
	j.mustRunInPod(j.primaryCluster(), cancelScript)
	for _, cluster := range j.clusters() {
		eventually(j.t, cluster+" has the commit", func() string {
			return failureOf(j.inPod(cluster, "psql -U postgres -c 'table cancelled'"))
		})
	}
}

// loseNode kills the primary's node, and follows the status. The clients run on the first nodes, so the primary must be on a second one.
// The kill follows the switchover so closely that the read replica misses a timeline.
func (j *journey) loseNode() {
	const cluster, node = "us1", "us1-n1"
	if j.replicaPod(cluster).Spec.NodeName != node {
		j.startDrain(cluster).finish()
		j.waitUntilHealthy()
	}
	j.mustRunAndLog("switchover", cluster+"/"+j.firstPodName(), "--auto-approve")
	j.sandbox.mustRunSandboxCLI(j.t, "kill", node)
	lost := regions.LostNode{Name: node, State: regions.NodeUnreachable, Volume: regions.VolumeUnknown}
	j.runPrintedCommands(j.waitForLostNode(cluster, lost), 1)
	j.waitUntilHealthy()
	j.startClusters(cluster)
	j.mustKubectl(cluster, "taint", "node", node, "node.kubernetes.io/out-of-service-")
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

// The restore drill replays the archive across every timeline of the journey, so it precedes the backup.
func (j *journey) runSchedules() {
	jobs, began := scheduled{j.etcdDeployment}, time.Now().Truncate(time.Second)
	for _, name := range []string{"drill-restore", "backup", "renewal"} {
		assert.Equal(j.t, jobs.runNow(j.primaryCluster(), name), "0", name)
	}
	jobs.waitForSuccess(began, "drill-restore", "backup")
}

func (j *journey) restoreIntoNewDeployment(rows []string) {
	j.t.Log("== a restore into a new deployment")
	j.archiveNow()
	for _, cluster := range j.clusters() { // the second deployment needs the CPU time of their health checks
		j.mustKubectl(cluster, "scale", "deployment", "journey-proxy", "--replicas=0")
	}
	restored := asPostgres(newEtcdDeploymentIn(j.t, j.sandbox, "restored"))
	restored.writeTopology(func(s *topologySettings) { s.CPU, s.Storage, s.ExtraSpec = "100m", "2Gi", journeyAccounts })
	restored.useRepository(j.store, "uploader")
	restored.mustRunAndLog("backup", "restore", "--auto-approve")
	restored.waitUntilHealthy()
	assert.DeepEqual(j.t, lists.SortedUnique(strings.Fields(restored.inShop("select n from commits"))), lists.SortedUnique(rows))
}
