//go:build soak

package containers

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/internal/lists"
)

// Reads block in a partitioned member, and the monitor runs only one command at a time there.
func TestMonitorDuringPartitions(t *testing.T) {
	d := newEtcdDeployment(t, "monitored")
	d.mustApply()
	waitForSamples := d.startMonitor()
	const met, quota = `result="met".* 1`, `kind="quota",cluster=`
	waitForSamples(met, quota+`"ap1".* 1`)

	t.Cleanup(func() { d.sandbox.mustRunSandboxCLI(t, "heal") })
	d.sandbox.mustRunSandboxCLI(t, "partition", "ap1", "eu1")
	d.sandbox.mustRunSandboxCLI(t, "partition", "ap1", "us1")
	waitForSamples(`result="not-met".* 1`, quota+`"ap1".* 0`, quota+`"eu1".* 1`, quota+`"us1".* 1`)
	d.sandbox.mustRunSandboxCLI(t, "partition", "eu1", "us1")
	waitForSamples(`state="lost".* 1`)
	d.sandbox.mustRunSandboxCLI(t, "heal")
	waitForSamples(met)
}

func (d *etcdDeployment) startMonitorProcess() (monitor *subprocess.Process, address string) {
	monitor = subprocess.Start(d.t, d.quorateCommand("monitor", "--listen=127.0.0.1:0", "--refresh-interval=10s"))
	return monitor, monitor.WaitForSubmatch(d.t, regexp.MustCompile(`http://(127\.0\.0\.1:\d+)/metrics`))
}

// startAlerting returns a function that waits until a real Prometheus fires exactly the given alerts, of those that have the prefix.
func (d *etcdDeployment) startAlerting(prefix string) func(want ...string) {
	_, address := d.startMonitorProcess()
	prometheus := subprocess.StartPrometheus(d.t, mustReadFile(d.t, "../../../../docs/examples/monitoring/alerts.yaml"), address)
	return func(want ...string) {
		d.t.Helper()
		eventually(d.t, fmt.Sprint("the firing alerts are ", want), func() string {
			all, ok := prometheus.FiringAlerts()
			if !ok || !slices.Equal(lists.Filter(all, func(alert string) bool { return strings.HasPrefix(alert, prefix) }), want) {
				return fmt.Sprint("firing: ", all)
			}
			return ""
		})
	}
}

// startMonitor returns a function that waits until each pattern matches the end of a sample.
func (d *etcdDeployment) startMonitor() func(patterns ...string) {
	t := d.t
	monitor, address := d.startMonitorProcess()
	return func(patterns ...string) {
		t.Helper()
		eventually(t, "the monitor exports "+patterns[0], func() string {
			response, err := http.Get("http://" + address + "/metrics")
			assert.NilError(t, err)
			defer func() { _ = response.Body.Close() }()
			text, err := io.ReadAll(response.Body)
			assert.NilError(t, err)
			for _, pattern := range patterns {
				if !regexp.MustCompile("(?m)" + pattern + "$").Match(text) {
					return pattern + " is missing\n" + monitor.Output()
				}
			}
			return ""
		})
	}
}
