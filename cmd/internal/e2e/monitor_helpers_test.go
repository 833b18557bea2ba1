package e2e

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

const monitoringExamples = "../../../docs/examples/monitoring/"

// runPromtool fails the test unless promtool succeeds.
func runPromtool(t *testing.T, stdin string, args ...string) {
	t.Helper()
	skipUnlessConfigured(t)
	cmd := exec.CommandContext(t.Context(), "promtool", args...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	assert.NilError(t, err, "promtool %v (installed by `.ci/packages prometheus`):\n%s", args, out)
}

func httpGet(t *testing.T, address string) (code int, body string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, http.NoBody)
	assert.NilError(t, err)
	response, err := http.DefaultClient.Do(request)
	assert.NilError(t, err)
	defer func() { _ = response.Body.Close() }()
	data, err := io.ReadAll(response.Body)
	assert.NilError(t, err)
	return response.StatusCode, string(data)
}

// projectFile updates a file as the kubelet updates a mounted ConfigMap or Secret: by replacing the symlink ..data.
func projectFile(t *testing.T, path, content string) {
	t.Helper()
	dir, name := filepath.Split(path)
	assert.NilError(t, os.MkdirAll(dir, 0o700))
	version, err := os.MkdirTemp(dir, "..version") //nolint:usetesting // the kubelet keeps it beside the links
	assert.NilError(t, err)
	assert.NilError(t, os.WriteFile(filepath.Join(version, name), []byte(content), 0o600))
	assert.NilError(t, os.Symlink(filepath.Base(version), filepath.Join(dir, "..data_tmp")))
	assert.NilError(t, os.Rename(filepath.Join(dir, "..data_tmp"), filepath.Join(dir, "..data")))
	if err := os.Symlink(filepath.Join("..data", name), path); !os.IsExist(err) {
		assert.NilError(t, err)
	}
}

// runningMonitor is a `quorate monitor` process.
type runningMonitor struct {
	*subprocess.Process
	t       *testing.T
	address string
}

// startMonitor runs a monitor on loopback, with its volumes mounted under root.
func startMonitor(t *testing.T, root string, extraArgs ...string) runningMonitor {
	t.Helper()
	args := []string{
		"monitor", "--file=" + root + "/topology/topology.yaml", "--kubeconfig=" + root + "/kubeconfig/config", "--listen=127.0.0.1:0",
		"--refresh-interval=2s",
	}
	cmd := exec.CommandContext(t.Context(), testEnv.quorate, slices.Concat(args, extraArgs)...)
	cmd.Env = []string{} // like the image, it has no home directory
	p := subprocess.Start(t, cmd)
	return runningMonitor{p, t, p.WaitForSubmatch(t, regexp.MustCompile(`http://(127\.0\.0\.1:\d+)/metrics`))}
}

// scrape returns the samples without the deployment label and the prefixed copies, and the number of finished refreshes.
func (m runningMonitor) scrape() (samples map[string]float64, refreshes float64) {
	m.t.Helper()
	_, text := httpGet(m.t, "http://"+m.address+"/metrics")
	samples, text = map[string]float64{}, regexp.MustCompile(`,quorate_\w+="[^"]*"`).ReplaceAllString(text, "")
	for line := range strings.Lines(strings.NewReplacer(`{deployment="bank"}`, "", `deployment="bank",`, "").Replace(text)) {
		if series, value, _ := strings.Cut(strings.TrimSpace(line), " "); series != "#" {
			var err error
			samples[series], err = strconv.ParseFloat(value, 64)
			assert.NilError(m.t, err)
		}
	}
	const total = "quorate_monitor_refreshes_total"
	return samples, samples[total+`{result="success"}`] + samples[total+`{result="failure"}`]
}

// expectAfterOneRefresh checks the result of the first refresh that starts after this call. The refresh that is running now may have read
// the clusters already.
func (m runningMonitor) expectAfterOneRefresh(want map[string]float64) map[string]float64 {
	m.t.Helper()
	samples, before := m.scrape()
	eventually(m.t, "the monitor refreshes", func() string {
		var count float64
		if samples, count = m.scrape(); count < before+2 {
			return fmt.Sprint(count, " refreshes")
		}
		return ""
	})
	for series, value := range want {
		if got, exported := samples[series]; !exported || got != value {
			m.t.Fatalf("%s: want %v in %v\n%s", series, value, samples, m.Output())
		}
	}
	return samples
}

// runningPrometheus evaluates the example's alert rules.
type runningPrometheus struct {
	subprocess.Prometheus
	t *testing.T
}

func startPrometheus(t *testing.T, target string) runningPrometheus {
	t.Helper()
	return runningPrometheus{subprocess.StartPrometheus(t, mustReadFile(t, monitoringExamples+"alerts.yaml"), target), t}
}

// waitForAlerts waits until exactly these alerts fire.
func (p runningPrometheus) waitForAlerts(want ...string) {
	p.t.Helper()
	slices.Sort(want)
	eventually(p.t, fmt.Sprint("the firing alerts are ", want), func() string {
		if got, ok := p.FiringAlerts(); !ok || !slices.Equal(got, want) {
			return fmt.Sprint("firing: ", got)
		}
		return ""
	})
}
