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
			d.mustKubectl(cluster, "apply", "-f", d.writeScratchFile(subprocess.WithCANamespace(roles.Stdout)))
		}
		token := strings.TrimSpace(d.mustKubectl(cluster, "-n", namespace, "create", "token", account))
		config.AuthInfos[cluster], config.Contexts[cluster].AuthInfo = &clientcmdapi.AuthInfo{Token: token}, cluster
	}
	text, err := clientcmd.Write(*config)
	assert.NilError(d.t, err)
	return d.writeScratchFile(string(text))
}

// An operator with only the printed roles installs the schedules. Their Jobs then run without any kubeconfig.
func TestScheduledBackups(t *testing.T) {
	admin := newEtcdDeployment(t, "vault")
	store := admin.startObjectStore(func(string) []string { return nil })
	admin.loadUploaderImage(store)
	const backup = "backup: {cron: '* * * * *', uploader: {image: 'quorate.test/rclone:1.73', secret: store, command: [/rclone, copyto, " +
		"--immutable, --s3-no-check-bucket, $(QUORATE_BACKUP_FILE), 'store:backups/$(QUORATE_BACKUP_NAME)']}}"
	const settings = "lose: ap-south, duration: 10s, observe: 2s, max-recovery-time: 3m, cron: '" + never + "'"
	const drill = "drills: [{drill: region-loss, " + settings + "}, {drill: failover-failback, name: evacuate, " + settings + "}]"
	declare := func(schedules ...string) {
		admin.writeTopology(func(s *topologySettings) {
			s.Secure, s.PodSecurity, s.ExtraSpec = true, "restricted", "schedules: {"+strings.Join(schedules, ", ")+"}"
		})
	}
	declare(backup, drill)
	d := scheduled{admin}
	t.Cleanup(d.removeSchedules)
	d.applyAdministratorObjects()
	for _, cluster := range clusterNames {
		d.inJobs(cluster, "create", "secret", "generic", "store",
			"--from-env-file="+d.writeScratchFile(strings.Join(store.env, "\n")+"-wrong"))
	}
	admin.restrictNamespaces("apply", "destroy-data")
	operator := admin.withRoles("apply")
	operator.mustApply()
	operator.expectEmptyPlan()

	d.waitForSchedule("backup", "an upload has failed", func(h scheduleHealth) bool { return h.State == "failing" })
	assert.Assert(t, d.readStatus().LastBackup == nil)
	assert.Equal(t, len(store.objects()), 0)
	for _, cluster := range clusterNames {
		d.inJobs(cluster, "patch", "secret", "store", "-p", `{"stringData":{"RCLONE_CONFIG_STORE_SECRET_ACCESS_KEY":"test-key"}}`)
	}
	d.waitForSuccess(time.Now(), "backup")
	assert.Assert(t, d.readStatus().LastBackup != nil)

	d.setSuspended("backup", true)
	d.expectOnlyAllowedAccess("backup")
	assert.Equal(t, d.runNow("us1", "drill-region-loss"), "0")
	assert.Assert(t, !strings.Contains(d.inJobs("us1", "logs", "-l", "quorate.dev/task=drill-region-loss", "--all-containers", "--tail=-1"),
		"the expected outcome is unknown"))
	assert.Equal(t, d.runNow("eu1", "drill-evacuate"), "0")
	d.setSuspended("backup", false)
	operator.expectEmptyPlan()

	d.stopClusters("eu1")
	d.mustEtcdctl("us1", "put", "written", "during the outage")
	data, since := d.readData("us1"), time.Now()
	eventuallyWithin(t, jobTimeout, "a later backup counts", func() string {
		if backup := d.readStatus().LastBackup; backup == nil || !backup.QualifyingTime.After(since) {
			return d.jobLogs("us1", "ap1")
		}
		return ""
	})
	d.startClusters("eu1")
	d.waitForState("well")
	periods := lists.Map(store.objects(), func(object string) string { return strings.Split(object, "-")[3] })
	assert.DeepEqual(t, periods, lists.SortedUnique(periods))

	// A restored copy uploads nothing until it is told to.
	file := filepath.Join(t.TempDir(), "snapshot.db")
	assert.Equal(t, failureOf(store.rclone("copyto", "store:backups/"+slices.Max(store.objects()), file)), "")
	admin.withRoles("destroy-data").mustRunAndLog("destroy", "--delete-data", "vault", "--auto-approve")
	uploads := store.objects()
	d.mustRunAndLog("backup", "restore", file, "--auto-approve")
	assert.DeepEqual(t, d.readData("us1"), data)
	assert.Equal(t, d.runNow("us1", "backup"), "0")
	assert.DeepEqual(t, store.objects(), uploads)
	assert.DeepEqual(t, d.states(), map[string]string{
		"backup": "suspended", "drill-region-loss": "suspended", "drill-evacuate": "suspended", "renewal": "ok",
	})
	d.expectExit(0, "resume", "--schedules")
	d.waitForSuccess(time.Now(), "backup")

	stolen := d.stealToken("backup", "eu1", "us1")
	declare(drill)
	operator.mustApply()
	d.expectRevoked(stolen)
	operator.expectEmptyPlan()

	d.mustRunAndLog("destroy", "--delete-data", "vault", "--auto-approve")
	assert.Assert(t, !strings.Contains(d.mustKubectl("us1", "get", "clusterroles,clusterrolebindings", "-o", "name"), d.jobsNamespace()))
}

func (d *etcdDeployment) loadUploaderImage(store objectStore) {
	d.sandbox.mustRunSandboxCLI(d.t, "load-image", "--rootfs", store.rcloneRootFS(), "quorate.test/rclone:1.73", "/rclone")
}

// applyAdministratorObjects creates what the schedules need, and the mode apply may not create.
func (d *etcdDeployment) applyAdministratorObjects() {
	for _, cluster := range clusterNames {
		objects := d.expectExit(0, "rbac", "--mode", "schedules", "--cluster", cluster).Stdout
		d.mustKubectl(cluster, "apply", "-f", d.writeScratchFile(objects))
	}
}
