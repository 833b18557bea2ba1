//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// pidsUnderDir returns the processes whose command line contains a path under dir.
func pidsUnderDir(t *testing.T, dir string) []int {
	t.Helper()
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	var pids []int
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil || !strings.Contains(string(data), dir+"/") {
			continue
		}
		pid, err := strconv.Atoi(strings.Split(file, "/")[2])
		if err != nil {
			t.Fatal(err)
		}
		pids = append(pids, pid)
	}
	return pids
}

func testUpRecoversFromSIGKILL(t *testing.T, b *sandboxTestbed) {
	before := b.etcdPodIP("use1")
	pids := pidsUnderDir(t, filepath.Join(b.root, "sandboxes", "it"))
	if len(pids) < 6 {
		t.Fatalf("only %d processes are running", len(pids))
	}
	for _, pid := range pids {
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
			t.Fatal(err)
		}
	}
	b.runSandbox("up")
	b.assertRestartedWithData("use1", before)
	b.runSandbox("up")
	if stoppedNames := stoppedHosts(t, b.runSandbox("status", "--output", "json")); len(stoppedNames) != 0 {
		t.Errorf("after up, %v are not running", stoppedNames)
	}
}

// testDownCleansUpInterruptedUp kills `up` at several stages, each identified by a file that it creates.
func testDownCleansUpInterruptedUp(t *testing.T, b *sandboxTestbed) {
	dir := filepath.Join(b.root, "sandboxes", "other")
	for _, marker := range []string{"sandbox.json", "places/use1/place.json", "places/use1-n0/started", "places/use1-n0/images-imported"} {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		cmd := exec.CommandContext(ctx, b.binary, "up", "--name", "other", "--runtime", "containers", "--cluster", "use1=us-east1")
		cmd.Env = b.env
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		b.waitFor(marker, func() bool { _, err := os.Stat(filepath.Join(dir, marker)); return err == nil })
		cancel()
		_ = cmd.Wait() // It was killed.
		b.mustRun(b.binary, "down", "--name", "other")
		if _, err := os.Stat(dir); !os.IsNotExist(err) {
			t.Errorf("killed after %s: %s is left (%v)", marker, dir, err)
		}
		if pids := pidsUnderDir(t, dir); len(pids) > 0 {
			t.Errorf("killed after %s: processes %v are left", marker, pids)
		}
	}
}

func assertNoCgroupsRemain(t *testing.T, tags []string) {
	t.Helper()
	for _, tag := range tags {
		if remaining := findCgroups(t, tag); len(remaining) > 0 {
			t.Errorf("cgroups are left: %v", remaining)
		}
	}
}

// findCgroups returns a sandbox's cgroups on cgroup v1, on v2, and on v2 under systemd.
func findCgroups(t *testing.T, tag string) []string {
	t.Helper()
	var all []string
	for _, prefix := range []string{"*/quorate-sandbox/", "quorate-sandbox/", "system.slice/quorate-sandbox_"} {
		found, err := filepath.Glob("/sys/fs/cgroup/" + prefix + "*-" + tag + "*")
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, found...)
	}
	return all
}

// stoppedHosts parses the JSON output of `sandbox status` and returns the emulated hosts that are not running.
func stoppedHosts(t *testing.T, status string) []string {
	t.Helper()
	var document struct {
		Clusters []struct {
			Places []struct {
				Name string `json:"name"`
				Runs bool   `json:"runs"`
			} `json:"places"`
		} `json:"clusters"`
	}
	if err := json.Unmarshal([]byte(status), &document); err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, cluster := range document.Clusters {
		for _, host := range cluster.Places {
			if !host.Runs {
				names = append(names, host.Name)
			}
		}
	}
	return names
}
