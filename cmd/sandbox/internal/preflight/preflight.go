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

// ProbeCommandName is the hidden sandbox command that runs ProbePrivileges in new namespaces.
const ProbeCommandName = "preflight-probe"

// MissingPrerequisites returns one message, including the fix, for each unmet prerequisite of running containers under dir.
func MissingPrerequisites(ctx context.Context, dir string) []string {
	if os.Geteuid() != 0 {
		return []string{"not root: run as root (namespaces, mounts, cgroups and network links need it)"}
	}
	missing := slices.Concat(missingRuntimeTools(), checkCgroups(ctx), checkFileSystem(dir), checkBridgeNetfilter("/proc/sys"))
	if err := network.CheckSubnetAvailable(addresses.AllPlans()); err != nil {
		missing = append(missing, err.Error())
	}
	return append(missing, checkNamespacePrivileges(ctx)...)
}

// MissingBuildTools lists the missing C toolchain packages, which runc needs for its startup code.
func MissingBuildTools(ctx context.Context) []string {
	compiler, err := exec.LookPath("cc")
	if err != nil {
		return []string{"no C compiler (cc), needed to build runc: install package gcc"}
	}
	if err := exec.CommandContext(ctx, compiler, "-E", "-include", "seccomp.h", "-x", "c", os.DevNull, "-o", os.DevNull).Run(); err != nil {
		return []string{"no seccomp.h, needed to build runc: install package libseccomp-dev"}
	}
	return nil
}

type requiredTool struct{ name, neededBy, debianPackage string }

func missingRuntimeTools() []string {
	return toolsNotInPath(requiredTool{"nft", "kube-proxy and partitions", "nftables"}, requiredTool{"mount", "the kubelet", "mount"},
		requiredTool{"umount", "the kubelet", "mount"})
}

func toolsNotInPath(tools ...requiredTool) []string {
	var missing []string
	for _, tool := range tools {
		if _, err := exec.LookPath(tool.name); err != nil {
			missing = append(missing, fmt.Sprintf("no %s in PATH, needed by %s: install package %s", tool.name, tool.neededBy,
				tool.debianPackage))
		}
	}
	return missing
}

// MissingNetworkPolicyTools lists the additional unmet prerequisites of enforcing NetworkPolicies.
func MissingNetworkPolicyTools(ctx context.Context) []string {
	missing := toolsNotInPath(requiredTool{"ipset", "network policies", "ipset"}, requiredTool{"iptables", "network policies", "iptables"})
	if len(missing) > 0 {
		return missing
	}
	if out, err := exec.CommandContext(ctx, "ipset", "list", "-name").CombinedOutput(); err != nil {
		return []string{fmt.Sprintf("cannot list ipsets, which network policies require (%v, %s): load the kernel module ip_set", err,
			bytes.TrimSpace(out))}
	}
	return nil
}

// checkFileSystem rejects a dir on overlayfs, which cannot hold the upper layers of containers
// (https://docs.kernel.org/filesystems/overlayfs.html).
func checkFileSystem(dir string) []string {
	var found unix.Statfs_t
	for err := unix.Statfs(dir, &found); err != nil; err = unix.Statfs(dir, &found) {
		if dir == filepath.Dir(dir) {
			return []string{fmt.Sprintf("cannot determine the file system of the sandbox directory (%v): set %s", err, state.EnvSandboxDir)}
		}
		dir = filepath.Dir(dir) // It does not exist yet.
	}
	if found.Type == unix.OVERLAYFS_SUPER_MAGIC {
		return []string{fmt.Sprintf("%s is on overlayfs, which cannot store container file systems: set %s to a directory on another "+
			"file system", dir, state.EnvSandboxDir)}
	}
	return nil
}

// requiredCgroupControllers returns the v1 controllers that the kubelet needs (pkg/kubelet/cm), plus freezer and devices for runc.
func requiredCgroupControllers() []string {
	return []string{"cpu", "cpuacct", "cpuset", "memory", "devices", "freezer", "pids"}
}

// checkCgroups checks that a cgroup with the required controllers can be created.
func checkCgroups(ctx context.Context) []string {
	probeCgroup := cgroups.SandboxPath(fmt.Sprintf("preflight-%d", os.Getpid()))
	var missing []string
	if unified, isUnified := cgroups.DetectUnified(); isUnified {
		missing = checkCgroupV2(ctx, unified, probeCgroup)
	} else {
		missing = checkCgroupV1(probeCgroup)
	}
	if err := cgroups.Remove(ctx, probeCgroup); err != nil {
		missing = append(missing, fmt.Sprintf("cannot remove cgroups (%v): mount the cgroup hierarchies writable", err))
	}
	return missing
}

func checkCgroupV1(probeCgroup string) []string {
	hierarchies, err := cgroups.MountedHierarchies()
	if err != nil {
		return []string{err.Error()}
	}
	var available []string
	for _, hierarchy := range hierarchies {
		available = append(available, hierarchy.Controllers...)
	}
	if len(available) == 0 {
		return []string{"no cgroup file system: run `mount -t cgroup2 cgroup2 " + cgroups.MountPoint + "`"}
	}
	if missing := missingControllers(requiredCgroupControllers(), available, "mount its cgroup v1 hierarchy"); len(missing) > 0 {
		return missing
	}
	if err := cgroups.Create(probeCgroup); err != nil {
		return []string{fmt.Sprintf("cannot create cgroups (%v): mount the cgroup hierarchies writable", err)}
	}
	return nil
}

func checkCgroupV2(ctx context.Context, unified cgroups.Unified, probeCgroup string) []string {
	missing := missingV2Controllers(unified.Dir, "delegate it to this container, if any")
	if len(missing) > 0 {
		return missing
	}
	err := unified.Delegate(ctx, probeCgroup, func(dir string) (int, error) {
		missing = missingV2Controllers(dir, "use systemd 244 or newer without DisableControllers=")
		return 0, nil
	})
	switch {
	case err == nil:
		return missing
	case errors.Is(err, cgroups.ErrInternalProcesses):
		return []string{fmt.Sprintf("the root of this cgroup namespace contains processes, so it cannot delegate controllers: run "+
			"`mkdir -p %[1]s/init; for p in $(cat %[1]s/cgroup.procs); do echo $p > %[1]s/init/cgroup.procs; done 2> /dev/null`",
			unified.Dir)}
	case unified.Systemd:
		return []string{fmt.Sprintf("systemd did not delegate a cgroup (%v): check that `systemd-run --scope true` works", err)}
	}
	return []string{fmt.Sprintf("cannot create cgroups (%v): mount %s writable", err, unified.Dir)}
}

func missingV2Controllers(dir, fix string) []string {
	available, err := os.ReadFile(filepath.Join(dir, "cgroup.controllers"))
	if err != nil {
		return []string{fmt.Sprintf("cannot list cgroup controllers (%v): in a container, use a private cgroup namespace", err)}
	}
	return missingControllers(cgroups.UnifiedControllers(), strings.Fields(string(available)), fix)
}

func missingControllers(required, available []string, fix string) []string {
	var missing []string
	for _, controller := range required {
		if !slices.Contains(available, controller) {
			missing = append(missing, fmt.Sprintf("no cgroup controller %[1]s: boot without cgroup_disable=%[1]s, and %s", controller, fix))
		}
	}
	return missing
}

// checkBridgeNetfilter requires br_netfilter, which the kernel does not load on demand. Without it, replies from a Service's pod to
// another pod on the same node bypass NAT. The sandbox does not load the module, because it affects all of the machine's bridges.
func checkBridgeNetfilter(sysctlDir string) []string {
	if _, err := os.Stat(filepath.Join(sysctlDir, "net/bridge/bridge-nf-call-iptables")); err != nil {
		return []string{"kernel module br_netfilter is not loaded, needed by Service IPs: run `modprobe br_netfilter`"}
	}
	return nil
}

// checkNamespacePrivileges runs ProbePrivileges in new namespaces, and returns its failures.
func checkNamespacePrivileges(ctx context.Context) []string {
	self, err := os.Executable()
	if err != nil {
		return []string{fmt.Sprintf("cannot locate the sandbox executable: %v", err)}
	}
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, self, ProbeCommandName)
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

// ProbePrivileges tries every privileged operation that an emulated host needs, and returns the failures. It modifies the current
// namespaces, so it must run in a dedicated process.
func ProbePrivileges(ctx context.Context) []string {
	var missing []string
	for _, check := range []struct {
		failure, fix string
		try          func(context.Context) error
	}{
		{"cannot mount file systems", "grant CAP_SYS_ADMIN", probeMounts},
		{"overlayfs cannot be mounted", "load the kernel module overlay, or build it into the kernel", probeOverlayFS},
		{"the host name cannot be set", "grant CAP_SYS_ADMIN", func(context.Context) error { return unix.Sethostname([]byte("probe")) }},
		{"cannot create network links", "grant CAP_NET_ADMIN, and use a kernel with bridge and veth", func(context.Context) error {
			return network.ProbeLinkCreation()
		}},
		{"cannot enable IP forwarding", "grant CAP_NET_ADMIN, and mount /proc/sys writable", func(context.Context) error {
			return os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0)
		}},
		{"nft cannot set rules", "grant CAP_NET_ADMIN, and use a kernel with nf_tables and nft_ct (5.13 or newer)", network.ProbeNftRules},
	} {
		if err := check.try(ctx); err != nil {
			missing = append(missing, fmt.Sprintf("%s (%v): %s", check.failure, err, check.fix))
		}
	}
	return missing
}

// probeMounts tries the first mounts that a host's init process makes.
func probeMounts(context.Context) error {
	return errors.Join(
		unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""),
		unix.Mount("proc", "/proc", "proc", 0, ""),
		unix.Mount("tmpfs", "/run", "tmpfs", 0, ""),
	)
}

// probeOverlayFS mounts an overlay, as containerd's snapshotter does, in the tmpfs that probeMounts mounted on /run.
func probeOverlayFS(context.Context) error {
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
