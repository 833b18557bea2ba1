//go:build soak

package containers

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

// Each problem makes the database unhealthy and blocks a restart, and the repair that `quorate status` names works.
func TestPostgresHealthProblems(t *testing.T) {
	d := newPostgresDeployment(t, "ailing")
	d.install()
	expectRepair := func(command string) {
		t.Helper()
		eventually(t, "status names the repair "+command, func() string {
			if r := d.run("status", "--check"); r.Code == 0 || !strings.Contains(strings.Join(strings.Fields(r.Stdout), " "), command) {
				return r.Stdout + r.Stderr
			}
			return ""
		})
	}

	d.mustRunInPod("us1", "patronictl pause --wait")
	expectRepair("patronictl resume")
	d.mustRunInPod("us1", "patronictl resume --wait")

	d.mustRunInPod("us1", "patronictl edit-config --force --set synchronous_mode=false --pg synchronous_commit=local")
	expectRepair("quorate apply")
	d.mustRunAndLog("apply", "--auto-approve")
	d.waitUntilHealthy()

	// The standby is down while the primary writes more WAL than it keeps.
	d.mustRunInPod("ap1", "chmod 0 /data/pgdata/global/pg_control; "+killServer)
	d.mustRunInPod("eu1", `yes "select pg_logical_emit_message(true, '', ''); select pg_switch_wal(); checkpoint;" |
		head -24 | psql -U postgres`)
	d.mustRunInPod("ap1", "chmod 600 /data/pgdata/global/pg_control")
	eventually(t, "the standby accepts connections", func() string { return failureOf(d.inPod("ap1", "pg_isready")) })
	expectRepair("quorate replace ap1/ailing-0")
	d.mustRunAndLog("replace", "ap1/ailing-0", "--auto-approve")
	assert.Equal(t, d.query("ap1", "select count(*) from commits"), "1")

	// This is the state of a pod that was killed during pg_basebackup.
	d.mustRunInPod("ap1", "touch /data/pgdata/backup_label; rm /data/pgdata/global/pg_control; "+killServer)
	d.mustKubectl("ap1", "-n", "ailing", "delete", "pod", "ailing-0")
	d.waitUntilHealthy()

	// An etcd without data must not start beside a PostgreSQL with data.
	d.mustKubectl("us1", "-n", "ailing", "delete", "pvc", "etcd-ailing-0", "--wait=false")
	d.mustKubectl("us1", "-n", "ailing", "delete", "pod", "ailing-0")
	expectRepair("quorate replace us1/ailing-0")
	started := d.mustKubectl("us1", "-n", "ailing", "get", "pod", "ailing-0", "-o",
		"jsonpath={.status.initContainerStatuses[1].containerID}")
	assert.Equal(t, started, "")
	d.mustRunAndLog("replace", "us1/ailing-0", "--auto-approve")
	d.expectEmptyPlan()

	// These are the guide's steps for copying the data out of the only remaining replica.
	d.stopClusters("us1", "ap1")
	d.mustKubectl("eu1", "-n", "ailing", "delete", "pod", "ailing-0", "--grace-period=1")
	eventually(t, "the data can be dumped", func() string {
		d.inPod("eu1", "/usr/lib/postgresql/*/bin/pg_ctl start -D /data/pgdata -l /tmp/log -o --listen_addresses=")
		return failureOf(d.inPod("eu1", "pg_dumpall --username postgres | grep 'COPY public.commits'"))
	})
}

func TestPostgresRefusesApplications(t *testing.T) {
	d := newPostgresDeployment(t, "guarded")
	d.writeTopology(func(s *topologySettings) {
		s.Authentication = `"hostssl all app all cert", "hostssl all all all scram-sha-256"`
	})
	d.install()
	d.checkApplicationsAreConfined()
}

// checkApplicationsAreConfined connects from the primary's own network namespace, which no NetworkPolicy restricts.
func (d *postgresDeployment) checkApplicationsAreConfined() {
	t := d.t
	t.Helper()
	d.expectExit(0, "sql", "--execute", "create role reader login password 'secret'; create role streamer login replication password "+
		"'secret'; alter role postgres password 'secret'")
	for _, user := range []string{"app", "postgres", "replicator", "member.other.db.example.com"} {
		d.copyClientCertificate(user)
	}
	d.expectExit(exitInvalidInput, "certs", "client", "member."+d.settings.Name+".db.example.com", "--output-dir", t.TempDir())
	const ca = "/etc/quorate/certificates/ca.crt"
	certificate := func(user string) string { return fmt.Sprintf("sslcert=/tmp/%s.pem sslkey=/tmp/%[1]s.pem", user) }
	for options, isAllowed := range map[string]bool{
		"user=app " + certificate("app"): true, "user=reader password=secret": true,
		"user=reader password=wrong": false, "user=reader password=secret sslmode=disable": false,
		"user=postgres password=secret": false, "user=postgres " + certificate("app"): false,
		"user=postgres " + certificate("postgres"):       false,
		"user=streamer password=secret replication=true": false, "user=reader password=secret replication=database": false,
		"user=postgres " + certificate("member.other.db.example.com"):   false,
		"user=replicator replication=true " + certificate("replicator"): false,
	} {
		r := d.inPod("eu1", fmt.Sprintf("psql -w 'host=%s dbname=postgres sslmode=verify-full sslrootcert=%s %s' -c 'show port'",
			d.firstReplicaDNSName("eu1"), ca, options))
		assert.Check(t, (r.Code == 0) == isAllowed, "%s: %s", options, r.Stderr)
	}

	// The script prints the HTTP status, or "rejected" if the server ends the TLS connection.
	post := func(user string, port int, path string) string {
		return d.mustRunInPod("eu1", fmt.Sprintf(`python3 -c '
import http.client, ssl
context = ssl.create_default_context(cafile=%q)
context.load_cert_chain("/tmp/%s.pem")
connection = http.client.HTTPSConnection("127.0.0.1", %d, context=context)
try:
    connection.request("POST", %q, "{}")
    print(connection.getresponse().status)
except (ssl.SSLError, ConnectionResetError, BrokenPipeError):
    print("rejected")'`, ca, user, port, path))
	}
	d.mustRunInPod("eu1", "cat /etc/quorate/certificates/member.{crt,key} > /tmp/member.pem")
	assert.Equal(t, post("member", 2379, "/v3/maintenance/status"), "200")
	assert.Equal(t, post("app", 2379, "/v3/maintenance/status"), "rejected")
	assert.Equal(t, post("app", 2380, "/members"), "rejected")
	assert.Equal(t, post("app", 8008, "/reload"), "401")

	password := d.mustRunInPod("eu1", "cd /scripts; python3 -c 'import clients; print(clients.api_password())'")
	assert.Assert(t, len(password) >= 20)
	config := d.mustRunInPod("eu1", "patronictl show-config")
	assert.Assert(t, strings.Contains(config, "synchronous_mode_strict") && !strings.Contains(config, password))
}

// copyClientCertificate issues a certificate, and stores it with its key as /tmp/USER.pem in the pod in eu1.
func (d *postgresDeployment) copyClientCertificate(user string) {
	d.t.Helper()
	dir := d.t.TempDir()
	d.expectExit(0, "certs", "client", user, "--output-dir", dir)
	pem := mustReadFile(d.t, dir+"/client."+user+".crt") + mustReadFile(d.t, dir+"/client."+user+".key")
	d.mustRunInPod("eu1", "umask 077; echo '"+pem+"' > /tmp/"+user+".pem")
}

func TestPostgresHostNetwork(t *testing.T) {
	n := newNetworkDeployment(t, "hostpg", "--pod-network", "overlay")
	n.setNetwork("mode: hostNetwork")
	d := asPostgres(n.etcdDeployment)
	d.writeTopology(func(s *topologySettings) {
		for i, cluster := range n.status.Clusters {
			s.Clusters[i].ExtraFields = "nodeCIDRs: [" + cluster.NodeCIDR + "]"
		}
	})
	d.useEndpoints()
	d.install()
	d.checkApplicationsAreConfined()
	d.checkRestartAndFailover()
}

func TestPostgresLoadBalancers(t *testing.T) {
	n := newNetworkDeployment(t, "lbpg", "--pod-network", "isolated", "--load-balancer", "simulated")
	n.setNetwork("mode: loadBalancer, loadBalancer: {preset: aws}")
	d := asPostgres(n.etcdDeployment)
	d.useEndpoints()
	d.install()
	d.connectionString += "&load_balance_hosts=random" // as the guide says for load balancers
	d.checkRestartAndFailover()
}

func (d *postgresDeployment) checkRestartAndFailover() {
	d.t.Helper()
	c, inCluster := d.startClient("application"), d.startEndpointClient("us1")
	c.beginPhase("restart")
	d.mustRunAndLog("restart", "--auto-approve")
	c.beginPhase("the primary's region is killed")
	d.stopClusters(d.primaryCluster())
	expectNoLostCommit(c, inCluster)
}
