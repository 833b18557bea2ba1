//go:build soak

package containers

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/internal/lists"
)

// The Jobs start in different minutes, because the sandbox's clusters share one machine.
const postgresSchedules = webhookSpec + `
  monitor: {}
  schedules:
    renewal: {cron: "0/3 * * * *"}
    backup: {cron: "1/3 * * * *"}
    leader: {cron: "1/3 * * * *", healthyFor: 30s}
    drills:
      - drill: restore
        cron: "2/3 * * * *"
        query: %q
        uploader:
          image: quorate.test/rclone:1.73
          secret: store
          command: [/rclone, copy, --s3-no-check-bucket, $(QUORATE_REPORT_DIR), "store:backups/drills/$(QUORATE_REPORT_NAME)"]`

// One `tofu apply` yields a database that looks after itself, also after a change, after its first tokens, and without a region.
func TestPostgresSchedules(t *testing.T) {
	db := newPostgresDeployment(t, "alone")
	d, store := scheduled{db.etcdDeployment}, db.startRepository()
	t.Cleanup(d.removeSchedules)
	db.useRepository(store, "uploader")
	d.loadUploaderImage(store.objectStore)
	declare := func(query, parameters string) {
		d.writeTopology(func(s *topologySettings) {
			s.ExtraSpec, s.Parameters = fmt.Sprintf(postgresSchedules, query), parameters
			s.Class, s.Storage = sizedStorageClass, "4Gi" // the leader would not return to a volume on a nearly full disk
		})
	}
	declare("select length($$$(HOME)$$) = 7", "")
	tofu, _ := db.newTerraform(fmt.Sprintf("%q", d.sandbox.kubeconfig), "")
	installed := time.Now()
	tofu("apply -auto-approve")
	for _, cluster := range clusterNames { // only the reports need it
		d.inJobs(cluster, "create", "secret", "generic", "store", "--from-env-file="+d.writeScratchFile(strings.Join(store.env, "\n")))
	}
	tofu("plan -detailed-exitcode")
	all := []string{"renewal", "backup", "drill-restore", "leader"}
	d.waitForSuccess(installed, all...)
	d.expectOnlyAllowedAccess(append(all, "monitor")...)
	expectAlerts := d.scrapeMonitor("us1")
	expectAlerts()
	d.expectDrillMayNotChangeOtherPVs()

	// A drill that fails is reported, and so is a schedule that has stopped. The change also reaches the Jobs.
	declare("select false", "work_mem: 8MB")
	tofu("apply -auto-approve")
	d.setSuspended("leader", true)
	expires := time.Now().Add(4 * time.Minute).Truncate(time.Second)
	d.ageTokens(expires)
	first := d.stealToken("backup", "eu1", "us1")
	expectAlerts("ScheduleFailing", "ScheduleStopped")
	reports := strings.Fields(store.rclone("lsf", "--recursive", "--files-only", "store:backups/drills").Stdout)
	assert.Assert(t, len(reports) >= 6 && len(reports)%3 == 0, "a passed and a failed drill have three files each: %v", reports)
	declare("select true", "work_mem: 8MB")
	tofu("apply -auto-approve")
	d.setSuspended("drill-restore", true) // on two cores, drills outlast their period, pile up, and starve the API servers
	d.setSuspended("leader", false)

	// The renewal replaces what is due, and the replicas load it.
	d.mustKubectl("ap1", "-n", d.settings.Name, "delete", "secret", "quorate-alone-certificates")
	d.mustKubectl("us1", "patch", "validatingwebhookconfiguration", "quorate-drain-alone.alone", "--type=json", "-p",
		`[{"op": "remove", "path": "/webhooks/0/clientConfig/caBundle"}]`)
	pods, broken := d.podAndContainerIDs(), time.Now()
	d.waitForSuccess(broken, "renewal")
	eventuallyWithin(t, jobTimeout, "nothing is left for an apply", func() string {
		time.Sleep(10 * time.Second)
		return failureOf(d.run("plan", "--detailed-exitcode"))
	})
	assert.Equal(t, d.podAndContainerIDs(), pods)

	time.Sleep(time.Until(expires))
	d.expectRevoked(first)
	d.setSuspended("drill-restore", false)
	d.stopClusters("eu1")
	lost := time.Now()
	d.waitForSuccess(lost, "renewal", "backup", "drill-restore")
	expectAlerts("ClusterUnreachable eu1", "EvictionWebhookDegraded ap1", "EvictionWebhookDegraded us1")
	d.startClusters("eu1")
	d.setSuspended("drill-restore", true)
	d.waitForSchedule("leader", "a warning keeps the leader away",
		func(h scheduleHealth) bool { return strings.Contains(h.Skipped, "[recent-crash]") })
	d.mustKubectl("eu1", "-n", d.settings.Name, "delete", "pod", "alone-0") // or that warning would last ten minutes
	eventuallyWithin(t, jobTimeout, "the leader has returned", func() string {
		time.Sleep(10 * time.Second)
		return map[bool]string{false: fmt.Sprint(d.health())}[db.query("eu1", "select pg_is_in_recovery()") == "f"]
	})
	d.expectOneBackupPerPeriod(store, installed)
	d.setSuspended("drill-restore", false)
	d.waitForSuccess(lost, "drill-restore")
	d.expectExit(0, subprocess.RunbookArgs(t, "schedules", "tokens renew")...)
	d.waitForState("well")
	d.expectExit(0, subprocess.RunbookArgs(t, "schedules", "status")...)

	for _, cluster := range clusterNames {
		d.inJobs(cluster, "delete", "secret", "store")
	}
	d.mustRunAndLog("destroy", "--delete-data", "alone", "--auto-approve")
	for _, cluster := range clusterNames {
		left := d.mustKubectl(cluster, "get", "-o", "name", "--all-namespaces",
			"namespaces,roles,rolebindings,clusterroles,clusterrolebindings,"+
				"validatingadmissionpolicies,validatingadmissionpolicybindings")
		assert.DeepEqual(t, regexp.MustCompile(`.*quorate-.*alone.*`).FindAllString(left, -1), []string(nil))
	}
}

// scrapeMonitor returns a function that waits until a real Prometheus fires exactly these alerts about the schedules and the clusters.
func (d scheduled) scrapeMonitor(cluster string) func(want ...string) {
	pod := d.inJobs(cluster, "get", "pods", "-o",
		`jsonpath={.items[?(@.metadata.annotations.prometheus\.io/scrape=="true")].metadata.name}`)
	tunnel := subprocess.Start(d.t, exec.CommandContext(d.t.Context(), binaryPaths.kubectl, "--kubeconfig", d.sandbox.kubeconfig,
		"--context",
		cluster, "-n", d.jobsNamespace(), "port-forward", "--address", "127.0.0.1", pod, ":metrics"))
	prometheus := subprocess.StartPrometheus(d.t, d.expectExit(0, "monitor", "rules").Stdout,
		tunnel.WaitForSubmatch(d.t, regexp.MustCompile(`from (127\.0\.0\.1:\d+)`)))
	return func(want ...string) {
		d.t.Helper()
		eventuallyWithin(d.t, jobTimeout, fmt.Sprint("the firing alerts are ", want), func() string {
			all, isUp := prometheus.FiringAlerts() // a drill has never injected a failure, so that alert shows that there is data
			about := lists.Filter(all,
				regexp.MustCompile(`^(Schedule|ClusterUnreachable|NotMonitored|Monitor|EvictionWebhook)`).MatchString)
			if !isUp || len(all) == 0 || !slices.Equal(about, want) {
				return fmt.Sprint("firing: ", all)
			}
			d.t.Log("firing: ", all)
			return ""
		})
	}
}

func (d scheduled) expectDrillMayNotChangeOtherPVs() {
	volume := d.mustKubectl("us1", "-n", d.settings.Name, "get", "pvc", "-o", "jsonpath={.items[0].spec.volumeName}")
	r := d.sandbox.kubectl(d.t, "us1", "--as", "system:serviceaccount:"+d.jobsNamespace()+":quorate-drill-restore", "label", "pv", volume,
		"a=b")
	assert.Assert(d.t, r.Code != 0 && strings.Contains(r.Stderr, "ValidatingAdmissionPolicy"), r.Stderr)
}

// expectOneBackupPerPeriod counts in the repository. The installation has taken one more.
func (d scheduled) expectOneBackupPerPeriod(store repository, since time.Time) {
	backups := regexp.MustCompile(`(?m)[^/]*/backup\.manifest;`).FindAllString(store.files(""), -1)
	d.t.Log(backups)
	assert.Assert(d.t, len(backups) > 2 && len(backups) <= int(time.Since(since)/(3*time.Minute))+2, backups)
}
