//go:build soak

package containers

import (
	"strings"
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// The commands that `quorate status` prints work verbatim, and make a full etcd with TLS writable again without a larger quota.
func TestStatusCommandsFreeQuotaSpace(t *testing.T) {
	d := newEtcdDeployment(t, "roomy")
	d.writeTopology(func(s *topologySettings) { s.DataQuota, s.Secure = "1Mi", true })
	d.mustApply()
	d.fillQuotaWithLiveData()
	d.checkAlarmIsReportedWithoutARegion()

	// The first status suggests the deletion, and the second has the revision to compact to.
	for _, keywords := range [][]string{{"-- del "}, {"-- compact ", "-- defrag ", " disarm"}} {
		var statusText string
		eventually(t, "status shows the recovery steps", func() string { // on a busy machine the database query may time out
			if statusText = d.run("status").Stdout; strings.Contains(statusText, keywords[0]) {
				return ""
			}
			return statusText
		})
		for _, keyword := range keywords {
			d.runSuggestedCommands(statusText, keyword)
		}
	}
	defragment := subprocess.RunbookArgs(t, "etcd-nospace", "client --replica", "use1/bank-0", "eu1/"+d.firstPodName())
	d.runSuggestedCommands("    quorate "+strings.Join(defragment, " "), "defrag")
	if !d.tryPutFiller(0) || !d.tryPutFiller(1) {
		t.Error("the database still rejects writes")
	}
	if after := d.readQuotaStatus(); after.Alarm != "" || after.Way.Field != "" {
		t.Errorf("status afterwards: %+v", after)
	}
}

// checkAlarmIsReportedWithoutARegion covers hooks.quota.inOwnStatus, which applies only while a cluster is unreachable.
func (d *etcdDeployment) checkAlarmIsReportedWithoutARegion() {
	d.t.Helper()
	d.stopClusters("ap1")
	eventually(d.t, "status reports the alarm", func() string {
		if r := subprocess.Run(d.t, d.quorateCommand("status")); !strings.Contains(r.Stdout, "NOSPACE") {
			return r.Stdout + r.Stderr
		}
		return ""
	})
	d.startClusters("ap1")
	eventually(d.t, "the member is back", func() string { return failureOf(d.etcdctl("ap1", "get", "key")) })
}

// runSuggestedCommands runs the commands in the status output that contain keyword.
func (d *etcdDeployment) runSuggestedCommands(statusText, keyword string) {
	d.t.Helper()
	ran := false
	for line := range strings.Lines(statusText) {
		words, isCommand := strings.CutPrefix(line, "    quorate ")
		if !isCommand || !strings.Contains(line, keyword) {
			continue
		}
		cmd := d.quorateCommand()
		cmd.Args, ran = append(cmd.Args, strings.Fields(strings.Replace(words, "PREFIX", "live/", 1))...), true
		if r := subprocess.Run(d.t, cmd); r.Code != 0 {
			d.t.Fatalf("%s: exit %d\n%s", line, r.Code, r.Stderr)
		}
	}
	if !ran {
		d.t.Fatalf("the status has no command with %q", keyword)
	}
}
