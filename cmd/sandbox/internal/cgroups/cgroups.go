//go:build linux

// Package cgroups creates and removes the cgroups in which a sandbox's kubelets run pods. Start with [Create] for cgroup v1
// (https://docs.kernel.org/admin-guide/cgroup-v1/cgroups.html), [Unified.Delegate] for cgroup v2, and [Remove] for both.
package cgroups

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/moby/sys/mountinfo"
)

// RootDirName is the directory in each hierarchy that contains all sandboxes.
const RootDirName = "quorate-sandbox"

// SandboxPath returns a sandbox's cgroup path relative to the root of the hierarchies, as the kubelet expects it.
func SandboxPath(sandbox string, more ...string) string {
	return "/" + filepath.Join(append([]string{RootDirName, sandbox}, more...)...)
}

// Hierarchy is a mounted cgroup hierarchy.
type Hierarchy struct {
	Dir         string
	Controllers []string // v1 controllers, such as cpu; empty for cgroup v2
}

// MountedHierarchies lists this machine's hierarchies, v1 first.
func MountedHierarchies() ([]Hierarchy, error) {
	mounts, err := mountinfo.GetMounts(mountinfo.FSTypeFilter("cgroup", "cgroup2"))
	if err != nil {
		return nil, fmt.Errorf("list cgroup hierarchies: %w", err)
	}
	var v1, v2 []Hierarchy
	for _, mount := range mounts {
		if mount.FSType == "cgroup2" {
			v2 = append(v2, Hierarchy{Dir: mount.Mountpoint})
			continue
		}
		v1 = append(v1, Hierarchy{Dir: mount.Mountpoint, Controllers: strings.Split(mount.VFSOptions, ",")})
	}
	return append(v1, v2...), nil
}

// Create creates the cgroup at path in every v1 hierarchy.
func Create(path string) error {
	hierarchies, err := MountedHierarchies()
	if err != nil {
		return err
	}
	for _, hierarchy := range hierarchies {
		if len(hierarchy.Controllers) == 0 {
			continue
		}
		if err := hierarchy.createWithRetry(path); err != nil {
			return fmt.Errorf("create cgroup %s in %s: %w", path, hierarchy.Dir, err)
		}
		if !slices.Contains(hierarchy.Controllers, "cpu") {
			continue
		}
		if err := os.WriteFile(filepath.Join(hierarchy.Dir, RootDirName, "cpu.shares"), []byte(podCPUShares), 0); err != nil {
			return fmt.Errorf("set the CPU shares of the sandbox's pods: %w", err)
		}
	}
	return nil
}

// podCPUShares is eight times the default. The hosts' daemons run outside this cgroup, and with the default, all pods together would weigh
// no more than one of them. On a busy machine, the database's health checks then time out.
const podCPUShares = "8192"

const maxCreateAttempts = 1000

// createWithRetry retries if a parent directory disappears: another sandbox that shuts down removes RootDirName while it is briefly empty.
func (h Hierarchy) createWithRetry(path string) error {
	for range maxCreateAttempts {
		// ENODEV: removed while a file was open
		if err := h.createOnce(path); !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENODEV) {
			return err
		}
	}
	return h.createOnce(path)
}

// createOnce creates the directories one at a time, because a new cpuset accepts no processes until it is assigned CPUs and memory nodes
// (https://docs.kernel.org/admin-guide/cgroup-v1/cpusets.html). In cgroup v2, each parent must enable the controllers instead.
func (h Hierarchy) createOnce(path string) error {
	dir := h.Dir
	for part := range strings.SplitSeq(strings.Trim(path, "/"), "/") {
		parent := dir
		dir = filepath.Join(dir, part)
		if len(h.Controllers) == 0 {
			if err := enableControllers(parent); err != nil {
				return err
			}
		}
		if err := os.Mkdir(dir, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("cannot create the cgroup: %w", err)
		}
		if !slices.Contains(h.Controllers, "cpuset") {
			continue
		}
		for _, file := range []string{"cpuset.cpus", "cpuset.mems"} {
			if err := inheritParentSetting(parent, dir, file); err != nil {
				return err
			}
		}
	}
	return nil
}

// inheritParentSetting copies a setting from the parent unless it is already set.
func inheritParentSetting(parent, dir, file string) error {
	own, err := os.ReadFile(filepath.Join(dir, file))
	if err != nil || strings.TrimSpace(string(own)) != "" {
		return err
	}
	value, err := os.ReadFile(filepath.Join(parent, file))
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, file), value, 0)
}

// removeRetryInterval is needed because the kernel sends no notification when a cgroup becomes empty.
const removeRetryInterval = 20 * time.Millisecond

// Remove removes the cgroup at path and all its descendants from every hierarchy, and RootDirName if no other sandbox uses it. It waits
// for exiting processes until ctx is done.
func Remove(ctx context.Context, path string) error {
	if unified, _ := DetectUnified(); unified.Systemd {
		return unified.stopScopes(ctx, path)
	}
	hierarchies, err := MountedHierarchies()
	if err != nil {
		return err
	}
	for _, hierarchy := range hierarchies {
		dir := filepath.Join(hierarchy.Dir, path)
		if err := removeTreeWithRetry(ctx, dir); err != nil {
			return fmt.Errorf("remove cgroup %s: %w", dir, err)
		}
		_ = os.Remove(filepath.Join(hierarchy.Dir, RootDirName)) // fails while other sandboxes exist
	}
	return nil
}

func removeTreeWithRetry(ctx context.Context, dir string) error {
	tick := time.NewTicker(removeRetryInterval)
	defer tick.Stop()
	for {
		err := removeTree(dir)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.Join(context.Cause(ctx), err)
		case <-tick.C:
		}
	}
}

// removeTree removes directories depth-first. The kernel removes a cgroup's files with its directory.
func removeTree(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var failures error
	for _, entry := range entries {
		if entry.IsDir() {
			failures = errors.Join(failures, removeTree(filepath.Join(dir, entry.Name())))
		}
	}
	if failures != nil {
		return failures
	}
	if err := os.Remove(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
