//go:build linux

package preflight

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"quorate.dev/quorate/cmd/sandbox/internal/cgroups"
)

// TestMain runs the probe when checkNamespacePrivileges re-executes the test binary.
func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == ProbeCommand {
		for _, line := range Probe(context.Background()) {
			fmt.Println(line)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// programs replaces PATH with a directory of scripts that exit with the given codes.
func programs(t *testing.T, exits map[string]int) {
	t.Helper()
	dir := t.TempDir()
	for name, code := range exits {
		script := fmt.Sprintf("#!/bin/sh\nexit %d\n", code)
		if err := os.WriteFile(filepath.Join(dir, name), []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", dir)
}

// says asserts that there is one message per text, in order, and that each ends with a fix.
func says(t *testing.T, missing []string, texts ...string) {
	t.Helper()
	if len(missing) != len(texts) {
		t.Fatalf("%d are missing, want %d: %q", len(missing), len(texts), missing)
	}
	for i, text := range texts {
		_, mend, told := strings.Cut(missing[i], ": ")
		if !strings.Contains(missing[i], text) || !told || mend == "" {
			t.Errorf("%q lacks %q followed by a colon and a fix", missing[i], text)
		}
	}
}

func TestTools(t *testing.T) {
	programs(t, map[string]int{"mount": 0, "umount": 0, "nft": 0})
	says(t, tools())
	programs(t, map[string]int{"mount": 0})
	says(t, tools(), "nftables", "umount")
	programs(t, nil)
	says(t, tools(), "nft", "mount", "umount")
}

func TestMissingForPolicies(t *testing.T) {
	programs(t, nil)
	says(t, MissingForPolicies(t.Context()), "ipset", "iptables")
	programs(t, map[string]int{"ipset": 1, "iptables": 0})
	says(t, MissingForPolicies(t.Context()), "ip_set")
	programs(t, map[string]int{"ipset": 0, "iptables": 0})
	says(t, MissingForPolicies(t.Context()))
}

func TestMissingToBuild(t *testing.T) {
	programs(t, nil)
	says(t, MissingToBuild(t.Context()), "gcc")
	programs(t, map[string]int{"cc": 1})
	says(t, MissingToBuild(t.Context()), "libseccomp-dev")
	programs(t, map[string]int{"cc": 0})
	says(t, MissingToBuild(t.Context()))
}

// A directory that does not exist yet is checked through its nearest existing ancestor.
func TestFileSystem(t *testing.T) {
	dir := t.TempDir()
	var found unix.Statfs_t
	if err := unix.Statfs(dir, &found); err != nil {
		t.Fatal(err)
	}
	var want []string
	if found.Type == unix.OVERLAYFS_SUPER_MAGIC {
		want = []string{dir}
	}
	says(t, fileSystem(dir), want...)
	says(t, fileSystem(filepath.Join(dir, "not", "made", "yet")), want...)
	says(t, fileSystem("/proc"))
	if err := os.WriteFile(filepath.Join(dir, "file"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	says(t, fileSystem(filepath.Join(dir, "file", "below")), want...)
}

// The result must match the machine's mounted hierarchies, and the probe cgroup must be removed.
func TestControlGroups(t *testing.T) {
	hierarchies, err := cgroups.Mounted()
	if err != nil {
		t.Fatal(err)
	}
	var have []string
	for _, hierarchy := range hierarchies {
		have = append(have, hierarchy.Controllers...)
	}
	missing := strings.Join(controlGroups(t.Context()), "\n")
	for _, controller := range controllers() {
		if known := strings.Contains(strings.Join(have, " ")+" ", controller+" "); len(have) > 0 &&
			known == strings.Contains(missing, "controller "+controller+":") {
			t.Errorf("controller %s exists: %v; reported: %q", controller, known, missing)
		}
	}
	if len(have) == 0 && !strings.Contains(missing, "cgroup v1") {
		t.Errorf("there is no version 1 hierarchy; reported: %q", missing)
	}
	trial := cgroups.Path(fmt.Sprintf("preflight-%d", os.Getpid()))
	for _, hierarchy := range hierarchies {
		if _, err := os.Stat(filepath.Join(hierarchy.Dir, trial)); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the trial cgroup is left in %s: %v", hierarchy.Dir, err)
		}
	}
}

// The host name and mounts must not change, and each missing privilege must come with a fix.
func TestNamespaceRights(t *testing.T) {
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		t.Fatal(err)
	}
	missing := namespaceRights(t.Context())
	if os.Geteuid() != 0 {
		says(t, missing, "CAP_SYS_ADMIN")
	}
	for _, line := range missing {
		if !strings.Contains(line, "): ") {
			t.Errorf("no fix in %q", line)
		}
	}
	if after, err := os.Hostname(); err != nil || after != host {
		t.Errorf("the host name was %s and is %s, %v", host, after, err)
	}
	if after, err := os.ReadFile("/proc/self/mountinfo"); err != nil || string(after) != string(mounts) {
		t.Errorf("the mounts of this machine have changed, %v", err)
	}
}

// Other failures are omitted, because they would all have the same cause.
func TestMissingWithoutRoot(t *testing.T) {
	missing := Missing(t.Context(), t.TempDir())
	if os.Geteuid() != 0 {
		says(t, missing, "not root")
		return
	}
	for _, line := range missing {
		if strings.Contains(line, "not root") || !strings.Contains(line, ": ") {
			t.Errorf("told: %q", line)
		}
	}
}
