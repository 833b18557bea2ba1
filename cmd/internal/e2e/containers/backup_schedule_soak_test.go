//go:build soak

package containers

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/internal/lists"
)

// objectStore is a SeaweedFS server on a host of the sandbox, with the bucket "backups".
type objectStore struct {
	t       *testing.T
	dir     string   // has the programs weed and rclone
	env     []string // configures the rclone remote "store"
	address string
	pid     string // in the PID namespace of the host s3
}

// startObjectStore passes the server the flags that a function returns for its address.
func (d *workspace) startObjectStore(flags func(address string) []string) objectStore {
	d.t.Helper()
	s := objectStore{t: d.t, dir: os.Getenv("QUORATE_S3_TOOLS")}
	assert.Assert(d.t, s.dir != "", "QUORATE_S3_TOOLS is not set: run `make soak/backups`, which needs micromamba")
	address := regexp.MustCompile(`198\.1[89]\.\d+\.\d+`).FindString(
		d.sandbox.mustRunSandboxCLI(d.t, "run", "--at", "s3", "--", "busybox", "ip", "-4", "address"))
	assert.Assert(d.t, address != "")
	// The server's Unix sockets in /tmp are named after its ports, which must therefore differ between sandboxes.
	port := func(base int) string { return fmt.Sprint(base + int(netip.MustParseAddr(address).As4()[2])) }
	server := d.sandbox.startOnExternalHost(d.t, "s3", append([]string{
		"env", "AWS_ACCESS_KEY_ID=uploader", "AWS_SECRET_ACCESS_KEY=test-key",
		"sh", "-c", `echo pid $$; exec "$@"`, "sh",
		filepath.Join(s.dir, "weed"), "-logtostderr", "server", "-s3", "-ip=" + address, "-dir=" + d.t.TempDir(), "-master.telemetry=false",
		"-master.volumeSizeLimitMB=64", "-volume.max=32", "-master.port=" + port(2000), "-volume.port=" + port(3000),
		"-filer.port=" + port(4000), "-s3.port=" + port(5000),
	}, flags(address)...)...)
	s.address = address
	s.pid = server.WaitForSubmatch(d.t, regexp.MustCompile(`pid (\d+)\n`))
	d.t.Cleanup(func() { _ = server.Signal(syscall.SIGTERM); server.Wait() })
	s.env = lists.Map([]string{
		"TYPE=s3", "PROVIDER=SeaweedFS", "ENDPOINT=http://" + address + ":" + port(5000),
		"ACCESS_KEY_ID=uploader", "SECRET_ACCESS_KEY=test-key",
	}, func(setting string) string { return "RCLONE_CONFIG_STORE_" + setting })
	eventually(d.t, "the bucket exists", func() string { return failureOf(s.rclone("mkdir", "store:backups")) })
	return s
}

func (s objectStore) rclone(args ...string) subprocess.Result {
	cmd := exec.CommandContext(s.t.Context(), filepath.Join(s.dir, "rclone"), append(args, "--config=", "--low-level-retries=2")...)
	cmd.Env = s.env
	return subprocess.Run(s.t, cmd)
}

// rcloneRootFS includes the dynamic linker, which a position-independent build needs even without libraries.
func (s objectStore) rcloneRootFS() string {
	root := s.t.TempDir()
	assert.Equal(s.t, failureOf(subprocess.Run(s.t, exec.CommandContext(s.t.Context(), "sh", "-ec",
		`cp "$1/rclone" "$2"; cp --parents --dereference /lib*/ld-linux* "$2"; chmod -R a+rX "$2"`, "sh", s.dir, root))), "")
	return root
}

func (s objectStore) objects() []string {
	r := s.rclone("lsf", "store:backups")
	assert.Equal(s.t, failureOf(r), "")
	return strings.Fields(r.Stdout)
}

// kubeconfigWithRole returns a kubeconfig whose users have only the permissions of these RBAC modes.
func (d *etcdDeployment) kubeconfigWithRole(modes ...string) string {
	config, err := clientcmd.LoadFromFile(d.sandbox.kubeconfig)
	assert.NilError(d.t, err)
	assert.NilError(d.t, clientcmdapi.FlattenConfig(config))
	config.AuthInfos = map[string]*clientcmdapi.AuthInfo{}
	namespace, account := d.settings.Name, strings.Join(modes, "-")
	for _, cluster := range clusterNames {
		d.mustKubectl(cluster, "-n", namespace, "create", "serviceaccount", account)
		for _, mode := range modes {
			roles := d.expectExit(0, "rbac", "--mode", mode, "--cluster", cluster, "--user", "system:serviceaccount:"+namespace+":"+account)
			d.mustKubectl(cluster, "apply", "-f", d.writeScratchFile(roles.Stdout))
		}
		token := strings.TrimSpace(d.mustKubectl(cluster, "-n", namespace, "create", "token", account))
		config.AuthInfos[cluster], config.Contexts[cluster].AuthInfo = &clientcmdapi.AuthInfo{Token: token}, cluster
	}
	text, err := clientcmd.Write(*config)
	assert.NilError(d.t, err)
	return d.writeScratchFile(string(text))
}

// The CronJobs run the guide's uploader, with the RBAC mode backup and under the restricted Pod Security Standard.
func TestScheduledBackups(t *testing.T) {
	const namespace, name = "quorate-backup", "quorate-backup-vault"
	d := newEtcdDeployment(t, "vault")
	d.writeTopology(func(s *topologySettings) { s.Secure = true })
	d.mustApply()
	store, kubeconfig := d.startObjectStore(func(string) []string { return nil }), d.kubeconfigWithRole("backup")
	d.sandbox.mustRunSandboxCLI(t, "load-image", "--rootfs", store.rcloneRootFS(), "quorate.test/rclone:1.73", "/rclone")
	example, err := os.ReadFile("../../../../docs/examples/backup/rclone.yaml")
	assert.NilError(t, err)
	manifests := d.writeScratchFile(d.expectExit(0, "backup", "schedule", "--cron", "* * * * *", "--uploader",
		d.writeScratchFile(strings.Replace(string(example), "rclone/rclone", "quorate.test/rclone", 1))).Stdout)
	kubectl := func(cluster string, args ...string) string {
		return d.mustKubectl(cluster, append([]string{"-n", namespace}, args...)...)
	}
	scheduled := []string{"eu1", "us1"}
	for _, cluster := range scheduled {
		kubectl(cluster, "apply", "-f", manifests, "-l", "quorate.dev/backup-cluster="+cluster)
		kubectl(cluster, "label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted")
		kubectl(cluster, "create", "secret", "generic", name, "--from-file=config="+kubeconfig)
		kubectl(cluster, "create", "secret", "generic", "backup-store", "--from-env-file="+
			d.writeScratchFile(strings.Join(store.env, "\n")+"-wrong"))
	}
	t.Cleanup(func() { d.deleteNamespace(namespace) })
	jobLogs := func(cluster string) string {
		r := d.sandbox.kubectl(t, cluster, "-n", namespace, "logs", "-l", "job-name", "--all-containers", "--ignore-errors", "--prefix")
		return "logs:\n" + r.Stdout + r.Stderr
	}
	waitFor := func(what, cluster string, holds func() bool) {
		eventually(t, what, func() string {
			if holds() {
				return ""
			}
			return kubectl(cluster, "get", "pods") + jobLogs(cluster)
		})
	}
	for _, cluster := range scheduled {
		waitFor("an upload has failed", cluster, func() bool {
			return strings.Contains(kubectl(cluster, "get", "pods", "--field-selector", "status.phase=Failed", "-o",
				"jsonpath={.items[*].status.initContainerStatuses[1].state.terminated.reason}"), "Error")
		})
	}
	assert.Assert(t, d.readStatus().LastBackup == nil)
	assert.Equal(t, len(store.objects()), 0)

	for _, cluster := range scheduled {
		kubectl(cluster, "patch", "secret", "backup-store", "-p", `{"stringData":{"RCLONE_CONFIG_STORE_SECRET_ACCESS_KEY":"test-key"}}`)
	}
	uploadsOf := func(cluster string) []string {
		return lists.Filter(store.objects(), func(object string) bool { return strings.HasSuffix(object, "-"+cluster+".db") })
	}
	for _, cluster := range scheduled {
		waitFor("an upload has succeeded", cluster, func() bool { return len(uploadsOf(cluster)) > 0 })
	}

	kubectl("eu1", "delete", "cronjob", name, "--cascade=foreground") // so that it does not run during the restore
	d.stopClusters("eu1")
	d.mustEtcdctl("us1", "put", "written", "during the outage")
	data, before, since := d.readData("us1"), d.readEndpoint("us1"), time.Now()
	waitFor("a later backup counts", "us1", func() bool {
		backup := d.readStatus().LastBackup
		return backup != nil && backup.QualifyingTime.After(since)
	})
	finished := strings.Fields(kubectl("us1", "get", "pods", "-o",
		"jsonpath={.items[*].status.initContainerStatuses[0].state.terminated.finishedAt}"))
	kubectl("us1", "delete", "cronjob", name, "--cascade=foreground")
	assert.Assert(t, d.readStatus().LastBackup.QualifyingTime.Format(time.RFC3339) < slices.Max(finished), "not the snapshot's time")

	d.startClusters("eu1")
	d.waitForState("well")
	d.mustEtcdctl("us1", "del", "written")
	file := filepath.Join(t.TempDir(), "snapshot.db")
	assert.Equal(t, failureOf(store.rclone("copyto", "store:backups/"+slices.Max(uploadsOf("us1")), file)), "")
	d.mustRunAndLog("backup", "restore", file, "--overwrite", "vault", "--auto-approve")
	d.expectRestored(before.Header.Revision, data, before, clusterNames...)
}
