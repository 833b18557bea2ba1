//go:build soak

package containers

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const readReplicasGuide = "../../../../docs/guides/postgres-read-replicas.md"

func TestPatroniReaders(t *testing.T) {
	skipUnlessConfigured(t)
	runPatroniTests(t, "testdata/patroni_readers.py", "")
}

func (d *postgresDeployment) inReader(cluster, command string) subprocess.Result {
	d.t.Helper()
	return d.sandbox.kubectl(d.t, cluster, "exec", "-n", d.settings.Name, d.settings.Name+"-read-0", "--", "bash", "-c", command)
}

// expectLocalReads checks that a cluster's read-only endpoint leads to one of its own replicas, and that this has a new row.
func (d *postgresDeployment) expectLocalReads(cluster string) {
	d.t.Helper()
	const files = "/etc/quorate/certificates"
	marker := d.query(d.primaryCluster(), "select txid_current()")
	read := fmt.Sprintf(`psql -Atc "select host(inet_server_addr()), txid_status(%s)" "host=%[2]s-public.%[2]s.svc port=5433 `+
		`dbname=postgres user=quorate_$(python3 /scripts/admin.py database-id | tail -c 9) sslmode=verify-full sslrootcert=%[3]s/ca.crt `+
		`sslcert=%[3]s/member.crt sslkey=%[3]s/member.key"`, marker, d.settings.Name, files)
	eventually(d.t, "a replica in "+cluster+" serves", func() string {
		local := strings.Fields(d.mustKubectl(cluster, "get", "pods", "-o", "jsonpath={.items[*].status.podIP}"))
		r := d.inReader(cluster, read)
		if address, hasRow := strings.CutSuffix(r.Stdout, "|committed\n"); !hasRow || !slices.Contains(local, address) {
			return fmt.Sprintf("%+v", r)
		}
		return ""
	})
}

func (d *postgresDeployment) readerSlots(cluster string) string {
	return d.query(cluster, "select count(*) from pg_replication_slots where slot_name ~ '_read_'")
}

func TestPostgresReadReplicas(t *testing.T) {
	d, _ := newMovingDeployment(t, "wide")
	c, pods := d.startEndpointClient("ap1"), d.podUIDs()

	c.beginPhase("scale out")
	d.runGuideCommand(readReplicasGuide, "quorate scale usw1/bank-read=2", "usw1/bank", "us1/wide", "=2", "=2 --auto-approve")
	d.writeTopology(func(s *topologySettings) {
		far := d.startSpareCluster(s, 0)
		far.HasNoMember, far.ExtraFields, s.Clusters[1].ExtraFields = true, "readReplicas: 1", "readReplicas: 2"
		s.Clusters = append(s.Clusters, far)
	})
	d.loadImage("17", d.rootfs)
	d.killAtStep("Add read replica us2/", "apply", "--auto-approve")
	d.mustRunAndLog("apply", "--auto-approve")
	d.expectEmptyPlan()
	d.expectLocalReads("us2")
	d.waitUntilHealthy()
	d.mustRunAndLog("status")
	assert.Assert(t, cmp.Contains(d.expectExit(0, "logs", "us2/wide-read-0").Stdout, "Serving."))
	assert.DeepEqual(t, d.podUIDs(), pods)

	c.beginPhase("upgrade")
	d.loadImage("17-next", d.rootfs)
	d.writeTopology(func(s *topologySettings) { s.Tag = "17-next" })
	order := lists.FlatMap(d.mustPlan().Steps, func(s planner.Step) []regions.ReplicaID { return s.Disrupts })
	assert.Equal(t, strings.Join(lists.Map(order, func(id regions.ReplicaID) string { return id.Pool }), " "),
		"wide-read wide-read wide-read wide wide wide")
	d.mustRunAndLog("apply", "--auto-approve")
	d.expectLocalReads("us2")

	c.beginPhase("failover")
	d.stopClusters("eu1")
	c.waitForWrites(5)
	d.expectLocalReads("us2")
	d.startClusters("eu1")
	d.waitUntilHealthy()

	c.beginPhase("the fourth region is lost")
	d.sandbox.mustRunSandboxCLI(t, "stop", "us2")
	t.Log(d.run("status").Stdout)
	d.mustRunAndLog("switchover", "eu-central", "--auto-approve")

	c.beginPhase("scale in")
	d.writeTopology(func(s *topologySettings) { s.Clusters, s.Clusters[1].ExtraFields = s.Clusters[:3], "" })
	d.mustRunAndLog("apply", "--exclude-region", "us-west", "--allow-removal", "us2", "--allow-removal", "us1", "--auto-approve")
	d.expectEmptyPlan()
	for _, cluster := range d.clusters() {
		assert.Equal(t, d.readerSlots(cluster), "0", cluster)
	}
	assert.Assert(t, cmp.Contains(d.expectExit(0, "volumes").Stdout, "datadir-wide-read-1"))
	expectNoLostCommit(c)
	c.expectNoErrorIn("scale out")
	c.expectNoErrorIn("scale in")
}

// The first release installs the database. Its members could let any replication client acknowledge commits.
func TestPostgresReadReplicasAfterUpgrade(t *testing.T) {
	d := newPostgresDeployment(t, "grown")
	d.asRelease().install()
	d.writeTopology(func(s *topologySettings) { s.Clusters[0].ExtraFields = "readReplicas: 1" })
	assert.Assert(t, cmp.Contains(d.expectExit(1, "apply", "--auto-approve").Stderr, "quorate restart"))
	assert.Assert(t, cmp.Contains(d.inPod("us1", "python3 /scripts/admin.py check-take-over").Stderr+
		d.inPod("ap1", "python3 /scripts/admin.py check-take-over").Stderr, "quorate restart"))
	d.mustRunAndLog("restart", "--auto-approve")
	d.installWithTerraform()
	assert.Equal(t, d.readerSlots("eu1"), "1")

	for _, cluster := range []string{"us1", "ap1"} {
		d.mustRunInPod(cluster, "chmod 0 /data/pgdata/global/pg_control; "+killServer)
	}
	for range 4 {
		assert.Equal(t, d.inPod("eu1", `timeout 4 psql -U postgres -c "insert into commits values (-1)"`).Code, 124)
	}
	assert.Equal(t, d.query("eu1", "select application_name, state, sync_state from pg_stat_replication"),
		"read:grown-read-0.eu1|streaming|async")

	d.stopClusters("us1", "ap1")
	d.waitForNoPrimary()
	d.mustRunAndLog(recoverTwoRegions("--allow-single-copy")...)
	generation := d.mustRunInPod("eu1", "python3 /scripts/admin.py database-id")
	eventually(t, "the read replica has the recovered database", func() string {
		return failureOf(d.inReader("eu1", "python3 /scripts/admin.py database-id | grep "+generation+
			` && psql -U postgres -c "table commits"`))
	})
}

// The other operations, with a NetworkPolicy, restricted Pod Security and the least role.
func TestPostgresReadReplicaOperations(t *testing.T) {
	d := newPostgresDeployment(t, "tended")
	d.writeTopology(func(s *topologySettings) {
		s.Clusters[0].ExtraFields, s.ExtraSpec = "readReplicas: 1", "networkPolicy: {clients: [{labels: {role: application}}]}"
	})
	d.restrictNamespaces("apply")
	operator := func() *postgresDeployment { return &postgresDeployment{etcdDeployment: d.withRoles("apply")} }
	operator().install()
	d.writeTopology(func(s *topologySettings) { s.Parameters = "max_connections: 120" })
	assert.DeepEqual(t, d.plannedRestarts(), []string{"eu1", "us1", "ap1", "eu1"})
	operator().mustRunAndLog("apply", "--auto-approve")
	assert.Equal(t, d.inReader("eu1", `psql -U postgres -Atc "show max_connections"`).Stdout, "120\n")
	d.mustRunAndLog("certs", "rotate", "--auto-approve")
	d.expectExit(0, "certs", "check")

	assert.Equal(t, d.inReader("eu1", `echo '{"generation": "earlier"}' > /data/identity.json`).Code, 0)
	d.waitForDiagnosis("it is reported", func(s diagnosedStatus) bool {
		return strings.Contains(s.text, "quorate replace eu1/tended-read-0")
	})
	d.runGuideCommand(readReplicasGuide, "quorate replace usw1/bank-read-0", "usw1/bank-read-0", "eu1/tended-read-0 --auto-approve")
	d.waitUntilHealthy()

	d.writeTopology(func(s *topologySettings) { s.Clusters[0].ExtraFields = "" })
	operator().mustRunAndLog("apply", "--auto-approve", "--allow-removal", "eu1")
	d.expectEmptyPlan()
	assert.Assert(t, !strings.Contains(d.mustKubectl("eu1", "-n", "tended", "get", "statefulsets,services,pdb"), "tended-read"))
}
