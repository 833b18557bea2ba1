//go:build linux

package hostinit

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"quorate.dev/quorate/cmd/sandbox/internal/cgroups"
)

// setUpNamespaces sets up the mounts, host name and sysctls of the emulated host. None of the changes are visible outside it.
func (c HostConfig) setUpNamespaces() error {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make mounts private: %w", err)
	}
	if err := unix.Mount("proc", "/proc", "proc", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, ""); err != nil {
		return fmt.Errorf("mount /proc: %w", err)
	}
	if c.CgroupNamespace {
		if err := mountCgroupNamespace(); err != nil {
			return fmt.Errorf("mount the host's cgroup on %s: %w", cgroups.MountPoint, err)
		}
	}
	for _, mount := range c.Mounts {
		if err := mount.mountOverTarget(c.KeepVisible); err != nil {
			return fmt.Errorf("mount over %s: %w", mount.Target, err)
		}
	}
	for _, name := range c.Sysctls {
		if err := mountPrivateSysctl(name, c.SysctlDir); err != nil {
			return fmt.Errorf("mount a private copy over sysctl %s: %w", name, err)
		}
	}
	if err := unix.Sethostname([]byte(c.HostName)); err != nil {
		return fmt.Errorf("set the host name: %w", err)
	}
	return c.setNetworkSysctls()
}

// mountCgroupNamespace replaces the inherited mount, which still shows all of the machine's cgroups (cgroup_namespaces(7)).
func mountCgroupNamespace() error {
	if err := unix.Unmount(cgroups.MountPoint, unix.MNT_DETACH); err != nil {
		return err
	}
	return unix.Mount("cgroup2", cgroups.MountPoint, "cgroup2", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, "")
}

// setNetworkSysctls sets the sysctls of the host's network namespace. IPv6 is disabled unless the sandbox is dual-stack, so that the host
// cannot learn or use addresses of the machine's real network.
func (c HostConfig) setNetworkSysctls() error {
	settings := map[string]string{}
	if !c.IPv6 {
		settings["net/ipv6/conf/all/disable_ipv6"], settings["net/ipv6/conf/default/disable_ipv6"] = "1", "1"
	}
	if c.IPForward {
		settings["net/ipv4/ip_forward"], settings["net/ipv6/conf/all/forwarding"] = "1", "1"
	}
	for name, value := range settings {
		err := os.WriteFile(filepath.Join("/proc/sys", name), []byte(value), 0)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("set sysctl %s in the emulated host: %w", name, err)
		}
	}
	return nil
}

// mountOverTarget mounts over the target, then bind-mounts the keep directories under it so that they stay visible.
func (m PrivateMount) mountOverTarget(keep []string) error {
	if m.CreateTarget {
		if err := os.MkdirAll(m.Target, 0o755); err != nil {
			return fmt.Errorf("cannot create a directory for the node's mounts: %w", err)
		}
	}
	target, err := filepath.EvalSymlinks(m.Target)
	if err != nil {
		return err
	}
	kept := map[string]*os.File{}
	for _, dir := range keep {
		if !strings.HasPrefix(dir, target+"/") {
			continue
		}
		file, err := os.OpenFile(dir, unix.O_PATH|unix.O_DIRECTORY, 0)
		if err != nil {
			return err
		}
		defer func() { _ = file.Close() }()
		kept[dir] = file
	}
	if m.Source == "" {
		err = unix.Mount("tmpfs", target, "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, "mode=0755")
	} else {
		err = unix.Mount(m.Source, target, "", unix.MS_BIND, "")
	}
	if err != nil {
		return err
	}
	for dir, file := range kept {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return fmt.Errorf("cannot create a directory for the node's mounts: %w", err)
		}
		if err := unix.Mount(fmt.Sprintf("/proc/self/fd/%d", file.Fd()), dir, "", unix.MS_BIND|unix.MS_REC, ""); err != nil {
			return fmt.Errorf("bind-mount %s: %w", dir, err)
		}
	}
	return nil
}

// mountPrivateSysctl bind-mounts a private copy over a machine-wide sysctl. It skips sysctls that the kernel does not have.
func mountPrivateSysctl(name, dir string) error {
	path := filepath.Join("/proc/sys", name)
	value, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	private := filepath.Join(dir, strings.ReplaceAll(name, "/", "."))
	if err := os.WriteFile(private, value, 0o600); err != nil {
		return err
	}
	return unix.Mount(private, path, "", unix.MS_BIND, "")
}
