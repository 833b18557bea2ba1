//go:build linux

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"quorate.dev/quorate/cmd/sandbox/internal/cgroups"
	"quorate.dev/quorate/cmd/sandbox/internal/network"
)

// machineSnapshot records the machine state that a sandbox must not change, one entry per item.
type machineSnapshot map[string]string

// volatileSysctlPattern matches sysctls whose values change on their own.
var volatileSysctlPattern = regexp.MustCompile(`^/proc/sys/(fs/(dentry-state|inode-|file-nr|aio-nr|quota/)|kernel/(ns_last_pid|random/|pty/nr)|net/netfilter/nf_conntrack_count)`)

// sandboxLinkPattern matches the name of a sandbox's network link and captures its tag.
var sandboxLinkPattern = regexp.MustCompile(`q[bv]([0-9a-f]{8})`)

// snapshotMachine reads the machine state. It ignores the links of sandboxes whose tag is not listed.
func snapshotMachine(t *testing.T, tags ...string) machineSnapshot {
	t.Helper()
	m := machineSnapshot{}
	m.recordSysctls(t)
	m.recordCgroups(t)
	for _, dir := range []string{"/run", "/var", "/etc", "/opt", "/usr/libexec", "/tmp/hostpath_pv"} {
		m.recordFiles(dir)
	}
	m.recordNetwork(t)
	m.recordLines("mounts", mustReadFile(t, "/proc/self/mountinfo"))
	rules, err := exec.Command("nft", "--stateless", "list", "ruleset").CombinedOutput()
	if err != nil {
		t.Fatalf("nft list ruleset: %v: %s", err, rules)
	}
	m.recordLines("nft", string(rules))
	for key := range m {
		if found := sandboxLinkPattern.FindStringSubmatch(key); found != nil && !slices.Contains(tags, found[1]) {
			delete(m, key)
		}
	}
	knownCgroup := "cgroup /sys/fs/cgroup/cpu"
	if _, isUnified := cgroups.DetectUnified(); isUnified {
		knownCgroup = "cgroup /sys/fs/cgroup/cgroup.controllers"
	}
	for _, expected := range []string{
		"/proc/sys/vm/overcommit_memory", knownCgroup, "file /run", "link lo", "address lo 127.0.0.1/8",
	} {
		if _, ok := m[expected]; !ok {
			t.Fatalf("the host state was not read: %q is missing", expected)
		}
	}
	return m
}

func (m machineSnapshot) recordSysctls(t *testing.T) {
	t.Helper()
	err := filepath.WalkDir("/proc/sys", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || volatileSysctlPattern.MatchString(path) {
			return nil //nolint:nilerr // a listed link may have been removed
		}
		if data, err := os.ReadFile(path); err == nil { // Some sysctls are write-only.
			m[path] = string(data)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// recordCgroups records the cgroups of all hierarchies and their enabled controllers. It skips the parent cgroup of all sandboxes, which
// other sandboxes may create or remove. On cgroup v2, systemd starts units and switches controllers at any time, so only cgroups outside
// its units are recorded.
func (m machineSnapshot) recordCgroups(t *testing.T) {
	t.Helper()
	unified, _ := cgroups.DetectUnified()
	err := filepath.WalkDir("/sys/fs/cgroup", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return nil //nolint:nilerr // a listed cgroup may have been removed
		case entry.IsDir() && strings.HasPrefix(filepath.Base(path), "quorate-sandbox"):
			return fs.SkipDir
		case unified.Systemd && entry.IsDir() && filepath.Ext(path) != "":
			return fs.SkipDir
		case unified.Systemd && path == "/sys/fs/cgroup/cgroup.subtree_control":
		case entry.IsDir():
			m["cgroup "+path] = "is there"
		case entry.Name() == "cgroup.subtree_control" || entry.Name() == "cgroup.controllers":
			m["cgroup "+path] = mustReadFile(t, path)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// recordFiles records the path and type of every file under dir, except for systemd's own records of units and network links.
func (m machineSnapshot) recordFiles(dir string) {
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if slices.Contains([]string{"/run/systemd", "/run/udev", "/run/log/journal", "/var/log/journal"}, path) {
			return fs.SkipDir
		}
		if err == nil { // Otherwise the file was deleted during the walk.
			m["file "+path] = entry.Type().String()
		}
		return nil
	})
}

// recordNetwork records links, addresses, the routes of all tables, and routing rules.
func (m machineSnapshot) recordNetwork(t *testing.T) {
	t.Helper()
	all, err := network.RetryInterruptedDump(netlink.LinkList)
	if err != nil {
		t.Fatal(err)
	}
	names := map[int]string{}
	for _, link := range all {
		name := link.Attrs().Name
		names[link.Attrs().Index] = name
		m["link "+name] = fmt.Sprintln(link.Type(), link.Attrs().HardwareAddr, link.Attrs().MTU, link.Attrs().Flags)
		addresses, err := network.RetryInterruptedDump(func() ([]netlink.Addr, error) { return netlink.AddrList(link, unix.AF_UNSPEC) })
		if err != nil && !errors.Is(err, unix.ENODEV) {
			t.Fatal(err)
		}
		for _, address := range addresses {
			m["address "+name+" "+address.IPNet.String()] = "is there"
		}
	}
	routes, err := network.RetryInterruptedDump(func() ([]netlink.Route, error) {
		return netlink.RouteListFiltered(unix.AF_UNSPEC, &netlink.Route{}, netlink.RT_FILTER_TABLE)
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, route := range routes {
		m[fmt.Sprintf("route %s table %d to %v via %v", names[route.LinkIndex], route.Table, route.Dst, route.Gw)] = "is there"
	}
	rules, err := network.RetryInterruptedDump(func() ([]netlink.Rule, error) { return netlink.RuleList(unix.AF_UNSPEC) })
	if err != nil {
		t.Fatal(err)
	}
	for _, rule := range rules {
		m["rule "+rule.String()] = "is there"
	}
}

func (m machineSnapshot) recordLines(kind, text string) {
	for line := range strings.Lines(text) {
		m[kind+" "+strings.TrimSpace(line)] = "is there"
	}
}

func mustReadFile(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// diffSnapshots describes the added, changed and removed entries whose keys start with keyPrefix.
func diffSnapshots(before, after machineSnapshot, keyPrefix string) []string {
	var found []string
	for key, value := range after {
		if previous, ok := before[key]; strings.HasPrefix(key, keyPrefix) && (!ok || previous != value) {
			found = append(found, fmt.Sprintf("%s is %q, was %q", key, value, previous))
		}
	}
	for key := range before {
		if _, ok := after[key]; strings.HasPrefix(key, keyPrefix) && !ok {
			found = append(found, key+" is gone")
		}
	}
	slices.Sort(found)
	return found
}

func assertMachineUnchanged(t *testing.T, before, after machineSnapshot, keyPrefix string) {
	t.Helper()
	for _, difference := range diffSnapshots(before, after, keyPrefix) {
		t.Errorf("the host was changed: %s", difference)
	}
}

func TestDiffSnapshotsDetectsChanges(t *testing.T) {
	before := machineSnapshot{"a 1": "x", "a 2": "x", "a 3": "x", "b": "x"}
	after := machineSnapshot{"a 1": "x", "a 2": "y", "a 4": "x"}
	want := []string{`a 2 is "y", was "x"`, "a 3 is gone", `a 4 is "x", was ""`}
	if got := diffSnapshots(before, after, "a"); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
	if got := diffSnapshots(before, after, ""); len(got) != 4 {
		t.Errorf("%q", got)
	}
}
