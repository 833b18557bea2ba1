//go:build soak

package containers

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
)

const readme = "../../../../README.md"

func firstYAMLBlock(page string) string {
	return regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(page)[1]
}

// The README's topology is installed, and produces the manual's sample output.
func TestPostgresReadme(t *testing.T) {
	skipUnlessConfigured(t)
	d := startManualClusters(t, "registry.example.com", "v1.0.0", 1)
	d.writeReadmeTopology()
	d.mustRunAndLog("apply", "--auto-approve")
	d.waitUntilHealthy()
	d.recordSample(postgresGuide, "status-healthy", 0, "quorate status --check")
	const kubectl, dnsServer = "kubectl --context use1 -n bank ", " deployment/quorate-dns-bank "
	d.runInShell(kubectl + "exec" + dnsServer + "-c quorate -- $(" + kubectl + "get" + dnsServer +
		"-o jsonpath='{..preStop.exec.command[*]}')")

	d.runGuideCommand("../../../../docs/guides/upgrading.md", "sed")
	plan := d.recordSample("../../../../docs/guides/upgrading.md", "plan", 0, "quorate plan")
	restarts := regexp.MustCompile(`(?m)^ +(\S+ +Update .*, soak \S+) +(fault tolerance: .*?\))`).FindAllStringSubmatch(plan, -1)
	d.writeSample(readme, "plan-steps", strings.Join(lists.Map(restarts, func(m []string) string { return m[1] + "  " + m[2] }), "\n"))
	d.runInShell("mv topology.yaml.before topology.yaml")

	d.startImportSource()
	d.recordSample(importGuide, "import-check", 12, "quorate import check shop")

	d.sandbox.setLink(t, "euw1", "use1", 80*time.Millisecond, "1gbit")
	d.expectExit(0, "switchover", "europe-west1", "--auto-approve")
	d.waitUntilHealthy()
	drill := regexp.MustCompile(`(?m)^quorate drill run .*`).FindString(mustReadFile(t, readme))
	result := d.runInShell(drill + " --auto-approve")
	d.writeSample("../../../../docs/guides/drills.md", "drill", result[max(strings.Index(result, "The drill passed"), 0):])

	d.waitUntilHealthy()
	d.archiveNow()
	d.waitUntilRecoverable()
	d.stopClusters("use1")
	d.waitForDiagnosis("one region is lost", func(s diagnosedStatus) bool { return s.State == "silent" && len(s.Followers) == 1 })
	d.recordSample(postgresGuide, "status-degraded", 19, "quorate status --check")

	d.startClusters("use1")
	d.waitUntilHealthy()
	for _, cluster := range lists.Difference(d.clusters(), []string{d.primaryCluster()}) {
		d.mustRunInPod(cluster, "chmod 0 /data/pgdata/global/pg_control; "+killServer)
	}
	d.waitForDiagnosis("commits wait", func(s diagnosedStatus) bool { return s.Cause != nil && s.Cause.Code == "no-standby" })
	verdict, _, _ := strings.Cut(d.runInShell("quorate status --check 2>&1; [ $? = 19 ]"), "\n\n")
	d.writeSample("../../../../docs/runbooks/quorum-lost.md", "status-unavailable", "$ quorate status --check\n"+verdict)
}

// startManualClusters gives the clusters and PostgreSQL's images the manual's names, in a registry of any name.
func startManualClusters(t *testing.T, registry, quorateTag string, nodes int) *postgresDeployment {
	stopSharedSandbox()
	f := newContainerSandbox("manual")
	t.Cleanup(f.stop)
	f.nodes = nodes
	f.mustRunSandboxCLI(t, "up", "--runtime", "containers", "--light", "--kubernetes", os.Getenv("QUORATE_KUBERNETES"), "--nodes",
		fmt.Sprint(nodes), "--cluster", "use1=us-east1", "--cluster", "usw1=us-west1", "--cluster", "euw1=europe-west1")
	f.kubeconfig = strings.TrimSpace(f.mustRunSandboxCLI(t, "kubeconfig"))
	f.mustRunSandboxCLI(t, "load-image", registry+"/quorate:"+quorateTag, binaryPaths.quorate)
	for image, rootfs := range map[string]string{
		"postgres-patroni:17.12": postgresRoot(t, ""), "postgres-patroni:17.13": postgresRoot(t, ""), "haproxy:3.2": debianRoot(t, "proxy"),
	} {
		f.mustRunSandboxCLI(t, "load-image", "--timeout", "10m", "--rootfs", rootfs, registry+"/"+image, "/bin/bash")
	}
	d := &postgresDeployment{etcdDeployment: &etcdDeployment{workspace: newWorkspaceIn(t, f), settings: topologySettings{Name: "bank"}}}
	for _, cluster := range []string{"use1", "usw1", "euw1"} {
		assert.NilError(t, f.connectToCluster(cluster))
		d.settings.Clusters = append(d.settings.Clusters, clusterSettings{Name: cluster})
	}
	t.Cleanup(d.printLogsIfFailed)
	return d
}

// writeReadmeTopology replaces its placeholders.
func (d *postgresDeployment) writeReadmeTopology() {
	store := d.startRepository()
	d.createRepositorySecret(store, "uploader")
	topology := strings.NewReplacer("registry.example.com/etcd", "quorate.test/etcd", "fast-ssd", sizedStorageClass,
		"s3.example.com", "'"+store.address+":8443', s3-uri-style: path",
		"registry.example.com/coredns", "quorate.test/coredns").Replace(firstYAMLBlock(mustReadFile(d.t, readme)))
	for i, cluster := range d.clusters() {
		topology = strings.Replace(topology, fmt.Sprintf("[10.%d.0.0/16], dnsServers: [10.96.0.53]", i+1),
			fmt.Sprintf("[%s], dnsServers: [%s]", d.sandbox.podCIDRs[cluster][0], d.sandbox.serviceIPs(cluster, 11)[0]), 1)
	}
	assert.NilError(d.t, os.WriteFile(d.topologyPath(), []byte(topology), 0o600))
}

// startImportSource starts a server with one obstacle, a large object.
func (d *postgresDeployment) startImportSource() {
	d.mustKubectl("use1", "run", "source", "--image=registry.example.com/postgres-patroni:17.12",
		"--override-type=strategic", `--overrides={"spec": {
		"securityContext": {"runAsUser": 999, "runAsNonRoot": true, "seccompProfile": {"type": "RuntimeDefault"}},
		"containers": [{"name": "source", "securityContext": {"allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]}}}]}}`,
		"--command", "--", "bash", "-ec",
		`PATH=/usr/lib/postgresql/17/bin:$PATH; cd /tmp; initdb -D data -U postgres --no-sync --encoding=UTF8
		echo 'host all all all scram-sha-256' >> data/pg_hba.conf
		pg_ctl start -D data -o "-k /tmp --listen_addresses='*' --wal_level=logical --max_slot_wal_keep_size=1GB"
		psql -h /tmp -U postgres -v ON_ERROR_STOP=1 -c 'create role shop login' -c 'create database shop owner shop' \
			-c "create role importer login replication password 'secret' in role shop, pg_read_all_data, pg_signal_backend, pg_read_all_stats" \
			-c '\connect shop shop' -c 'create table orders (id serial primary key, invoice oid)' \
			-c "insert into orders (invoice) values (lo_from_bytea(0, 'x'))"
		touch ready; sleep infinity`)
	eventually(d.t, "the source runs", func() string {
		return failureOf(d.sandbox.kubectl(d.t, "use1", "-n", "bank", "exec", "source", "--", "test", "-e", "/tmp/ready"))
	})
	address := d.mustKubectl("use1", "get", "pod", "source", "-o", "jsonpath={.status.podIP}")
	for _, cluster := range d.clusters() {
		d.mustKubectl(cluster, "create", "secret", "generic", "bank-import", "--from-literal=host="+address, "--from-literal=user=importer",
			"--from-literal=password=secret", "--from-literal=sslmode=disable")
	}
}

// recordSample runs a command as a user would, without flags for the topology and the kubeconfig.
func (d *postgresDeployment) recordSample(page, name string, code int, command string) string {
	d.t.Helper()
	output := d.runInShell(fmt.Sprintf("%s 2>&1; [ $? = %d ]", command, code))
	d.writeSample(page, name, "$ "+command+"\n"+output)
	return output
}

// writeSample replaces the code block after a page's comment `sample: NAME`, if `make pictures` runs the test.
func (d *postgresDeployment) writeSample(page, name, text string) {
	d.t.Helper()
	d.t.Logf("sample %s:\n%s", name, text)
	start := "<!-- sample: " + name + " -->\n```text\n"
	before, rest, hasStart := strings.Cut(mustReadFile(d.t, page), start)
	_, after, hasEnd := strings.Cut(rest, "```")
	assert.Check(d.t, hasStart && hasEnd && text != "", "sample %s of %s", name, page)
	if hasEnd && os.Getenv("QUORATE_SAMPLES") != "" {
		assert.NilError(d.t, os.WriteFile(page, []byte(before+start+strings.TrimSpace(text)+"\n```"+after), 0o600))
	}
}
