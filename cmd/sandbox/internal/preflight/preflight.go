//go:build linux

// Package preflight checks whether this machine can run real containers. It tests each privilege in temporary namespaces, so the machine
// is left unchanged. Start with MissingPrerequisites.
package preflight

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"quorate.dev/quorate/cmd/sandbox/internal/addresses"
	"quorate.dev/quorate/cmd/sandbox/internal/cgroups"
	"quorate.dev/quorate/cmd/sandbox/internal/network"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// ProbeCommand is the hidden sandbox command that runs ProbePrivileges in new namespaces.
const ProbeCommand = "preflight-probe"

// Missing returns one message, including the fix, for each unmet prerequisite of running containers under dir.
func Missing(ctx context.Context, dir string) []string {
	if os.Geteuid() != 0 {
		return []string{"not root: run as root (namespaces, mounts, cgroups and network links need it)"}
	}
	missing := slices.Concat(tools(), controlGroups(ctx), fileSystem(dir))
	if err := network.Free(addresses.Plans()); err != nil {
		missing = append(missing, err.Error())
	}
	return append(missing, namespaceRights(ctx)...)
}

// MissingToBuild lists the missing C toolchain packages, which runc needs for its startup code.
func MissingToBuild(ctx context.Context) []string {
	compiler, err := exec.LookPath("cc")
	if err != nil {
		return []string{"no C compiler (cc), needed to build runc: install package gcc"}
	}
	if err := exec.CommandContext(ctx, compiler, "-E", "-include", "seccomp.h", "-x", "c", os.DevNull, "-o", os.DevNull).Run(); err != nil {
		return []string{"no seccomp.h, needed to build runc: install package libseccomp-dev"}
	}
	return nil
}

type tool struct{ name, who, pkg string }

func tools() []string {
	return absent(tool{"nft", "kube-proxy and partitions", "nftables"}, tool{"mount", "the kubelet", "mount"},
		tool{"umount", "the kubelet", "mount"})
}

func absent(tools ...tool) []string {
	var missing []string
	for _, tool := range tools {
		if _, err := exec.LookPath(tool.name); err != nil {
			missing = append(missing, fmt.Sprintf("no %s in PATH, needed by %s: install package %s", tool.name, tool.who, tool.pkg))
		}
	}
	return missing
}

// MissingForPolicies lists the additional unmet prerequisites of enforcing NetworkPolicies.
func MissingForPolicies(ctx context.Context) []string {
	missing := absent(tool{"ipset", "network policies", "ipset"}, tool{"iptables", "network policies", "iptables"})
	if len(missing) > 0 {
		return missing
	}
	if out, err := exec.CommandContext(ctx, "ipset", "list", "-name").CombinedOutput(); err != nil {
		return []string{fmt.Sprintf("cannot list ipsets, which network policies require (%v, %s): load the kernel module ip_set", err,
			bytes.TrimSpace(out))}
	}
	return nil
}

// fileSystem rejects a dir on overlayfs, which cannot hold the upper layers of containers
// (https://docs.kernel.org/filesystems/overlayfs.html).
func fileSystem(dir string) []string {
	var found unix.Statfs_t
	for err := unix.Statfs(dir, &found); err != nil; err = unix.Statfs(dir, &found) {
		if dir == filepath.Dir(dir) {
			return []string{fmt.Sprintf("cannot determine the file system of the sandbox directory (%v): set %s", err, state.EnvSandboxes)}
		}
		dir = filepath.Dir(dir) // It does not exist yet.
	}
	if found.Type == unix.OVERLAYFS_SUPER_MAGIC {
		return []string{fmt.Sprintf("%s is on overlayfs, which cannot store container file systems: set %s to a directory on another "+
			"file system", dir, state.EnvSandboxes)}
	}
	return nil
}

// controllers returns the controllers that the kubelet needs (pkg/kubelet/cm), plus freezer and devices for runc.
func controllers() []string {
	return []string{"cpu", "cpuacct", "cpuset", "memory", "devices", "freezer", "pids"}
}

// controlGroups checks that the cgroup v1 hierarchies are mounted and writable.
func controlGroups(ctx context.Context) []string {
	hierarchies, err := cgroups.Mounted()
	if err != nil {
		return []string{err.Error()}
	}
	var have, missing []string
	for _, hierarchy := range hierarchies {
		have = append(have, hierarchy.Controllers...)
	}
	if len(have) == 0 {
		return []string{"no cgroup v1 hierarchy (a pure cgroup v2 machine is not supported): boot with systemd.unified_cgroup_hierarchy=0"}
	}
	for _, controller := range controllers() {
		if !slices.Contains(have, controller) {
			missing = append(missing, fmt.Sprintf("no cgroup v1 controller %s: boot with systemd.unified_cgroup_hierarchy=0 and without "+
				"cgroup_disable=%s", controller, controller))
		}
	}
	if len(missing) > 0 {
		return missing
	}
	trial := cgroups.Path(fmt.Sprintf("preflight-%d", os.Getpid()))
	if err := errors.Join(cgroups.Make(trial), cgroups.Remove(ctx, trial)); err != nil {
		missing = append(missing, fmt.Sprintf("cannot create cgroups (%v): mount the cgroup hierarchies writable", err))
	}
	return missing
}

// namespaceRights runs ProbePrivileges in new namespaces, and returns its failures.
func namespaceRights(ctx context.Context) []string {
	self, err := os.Executable()
	if err != nil {
		return []string{fmt.Sprintf("cannot locate the sandbox executable: %v", err)}
	}
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, self, ProbeCommand)
	cmd.Stdout = &out
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWNET | unix.CLONE_NEWUTS | unix.CLONE_NEWIPC,
	}
	if err := cmd.Run(); err != nil {
		return []string{fmt.Sprintf("cannot create namespaces (%v): grant CAP_SYS_ADMIN, and use a kernel with mount, pid, network, UTS "+
			"and IPC namespaces", err)}
	}
	return strings.FieldsFunc(out.String(), func(r rune) bool { return r == '\n' })
}

// Probe tries every privileged operation that an emulated host needs, and returns the failures. It modifies the current namespaces, so it
// must run in a dedicated process.
func Probe(ctx context.Context) []string {
	var missing []string
	for _, trial := range []struct {
		what, mend string
		try        func(context.Context) error
	}{
		{"cannot mount file systems", "grant CAP_SYS_ADMIN", mounts},
		{"overlayfs cannot be mounted", "load the kernel module overlay, or build it into the kernel", overlay},
		{"the host name cannot be set", "grant CAP_SYS_ADMIN", func(context.Context) error { return unix.Sethostname([]byte("probe")) }},
		{"cannot create network links", "grant CAP_NET_ADMIN, and use a kernel with bridge and veth", func(context.Context) error {
			return network.Probe()
		}},
		{"cannot enable IP forwarding", "grant CAP_NET_ADMIN, and mount /proc/sys writable", func(context.Context) error {
			return os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0)
		}},
		{"nft cannot set rules", "grant CAP_NET_ADMIN, and use a kernel with nf_tables and nft_ct (5.13 or newer)", network.ProbeFilter},
	} {
		if err := trial.try(ctx); err != nil {
			missing = append(missing, fmt.Sprintf("%s (%v): %s", trial.what, err, trial.mend))
		}
	}
	return missing
}

// mounts tries the first mounts that a host's init process makes.
func mounts(context.Context) error {
	return errors.Join(
		unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""),
		unix.Mount("proc", "/proc", "proc", 0, ""),
		unix.Mount("tmpfs", "/run", "tmpfs", 0, ""),
	)
}

// overlay mounts an overlay, as containerd's snapshotter does, in the tmpfs that probeMounts mounted on /run.
func overlay(context.Context) error {
	var options []string
	for _, layer := range []string{"lowerdir", "upperdir", "workdir"} {
		dir := filepath.Join("/run", layer)
		if err := os.Mkdir(dir, 0o700); err != nil {
			return fmt.Errorf("cannot create a directory for the preflight check: %w", err)
		}
		options = append(options, layer+"="+dir)
	}
	return unix.Mount("overlay", "/run/upperdir", "overlay", 0, strings.Join(options, ","))
}
