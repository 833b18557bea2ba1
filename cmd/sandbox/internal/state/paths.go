// Package state owns a sandbox's files on disk: the directory layout, the locks, and the spec of its clusters. The spec is saved before
// any process starts, so that cleanup is always possible after a crash. Start with Dir and Spec.
package state

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sort"
)

// Environment variables that override the sandbox's directories.
const (
	// EnvCacheDir is the directory of built binaries and lock files.
	EnvCacheDir = "QUORATE_CACHE"
	// EnvSandboxDir is the directory that holds one directory per running sandbox.
	EnvSandboxDir = "QUORATE_SANDBOX_DIR"
)

// DefaultSandboxName is used when a command is run without --name.
const DefaultSandboxName = "default"

// Paths holds the root directories of all files that the sandbox writes.
type Paths struct {
	Cache     string // built binaries and lock files; survives `down`
	Sandboxes string // one directory per sandbox, which `down` removes
}

// PathsFromEnv returns the absolute paths of ${QUORATE_CACHE:-${XDG_CACHE_HOME:-~/.cache}/quorate} and
// ${QUORATE_SANDBOX_DIR:-<cache>/sandbox}.
func PathsFromEnv(getenv func(string) string) (Paths, error) {
	cache := getenv(EnvCacheDir)
	if cache == "" {
		base := getenv("XDG_CACHE_HOME")
		if base == "" {
			home, err := os.UserHomeDir()
			if err != nil {
				return Paths{}, fmt.Errorf("find a cache directory: %w; set %s", err, EnvCacheDir)
			}
			base = filepath.Join(home, ".cache")
		}
		cache = filepath.Join(base, "quorate")
	}
	sandboxes := getenv(EnvSandboxDir)
	if sandboxes == "" {
		sandboxes = filepath.Join(cache, "sandbox")
	}
	var err error
	if cache, err = filepath.Abs(cache); err != nil {
		return Paths{}, fmt.Errorf("resolve the absolute path of %s: %w", cache, err)
	}
	if sandboxes, err = filepath.Abs(sandboxes); err != nil {
		return Paths{}, fmt.Errorf("resolve the absolute path of %s: %w", sandboxes, err)
	}
	return Paths{Cache: cache, Sandboxes: sandboxes}, nil
}

var (
	namePattern             = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,30}[a-z0-9])?$`)
	availabilityZonePattern = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]*[a-z0-9])?$`)
)

// SandboxDir returns the directory of the named sandbox. The name must be a DNS label of at most 32 characters, because it is used in
// clusters, nodes and other objects.
func (p Paths) SandboxDir(name string) (Dir, error) {
	if !namePattern.MatchString(name) {
		return Dir{}, fmt.Errorf("sandbox name %q: use lower-case letters, digits and '-', at most 32 characters", name)
	}
	return Dir{Name: name, Path: filepath.Join(p.Sandboxes, name), lockDir: p.LockDir()}, nil
}

// LockDir returns the directory of lock files. They outlive their sandbox, because deleting a lock file that another process waits on
// breaks mutual exclusion.
func (p Paths) LockDir() string { return filepath.Join(p.Cache, "locks") }

// ListSandboxNames returns the sorted names of all sandboxes that have a directory.
func (p Paths) ListSandboxNames() ([]string, error) {
	entries, err := os.ReadDir(p.Sandboxes)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list sandboxes: %w", err)
	}
	var names []string
	for _, entry := range entries {
		if entry.IsDir() && namePattern.MatchString(entry.Name()) {
			names = append(names, entry.Name())
		}
	}
	sort.Strings(names)
	return names, nil
}

// Dir is the directory of one sandbox.
type Dir struct {
	Name    string
	Path    string
	lockDir string
}

// SpecFile returns the path of the sandbox's spec, which is written first and removed last.
func (d Dir) SpecFile() string { return filepath.Join(d.Path, "sandbox.json") }

// KubeconfigFile returns the path of a kubeconfig with embedded credentials and one context per cluster, named after it.
func (d Dir) KubeconfigFile() string { return filepath.Join(d.Path, "kubeconfig") }

// SimulatorDir returns the directory of the simulator's state, log, PID and lock files.
func (d Dir) SimulatorDir() string { return filepath.Join(d.Path, "player") }

// SimulatorLogFile returns the path of the simulator's log.
func (d Dir) SimulatorLogFile() string { return filepath.Join(d.SimulatorDir(), "player.log") }

// SimulatorStateFile returns the path of the state that survives simulator restarts, such as node IDs and allocated pod IPs.
func (d Dir) SimulatorStateFile() string { return filepath.Join(d.SimulatorDir(), "state.json") }

// SimulatorPIDFile returns the path of the simulator's PID file, which is valid only while the lock is held.
func (d Dir) SimulatorPIDFile() string { return filepath.Join(d.SimulatorDir(), "pid") }

// SimulatorLockFile returns the path of the lock that a running simulator holds.
func (d Dir) SimulatorLockFile() string { return filepath.Join(d.SimulatorDir(), "lock") }

// Exists reports whether the sandbox's directory exists, whether or not the sandbox is running.
func (d Dir) Exists() bool {
	_, err := os.Stat(d.Path)
	return err == nil
}

// UniqueTag returns eight hex digits that identify the sandbox in link and cgroup names. The name alone is not unique, because sandboxes
// can be in different directories.
func (d Dir) UniqueTag() string {
	sum := sha256.Sum256([]byte(d.Path))
	return hex.EncodeToString(sum[:4])
}

// HostDir returns the directory with the configuration, logs and data of an emulated host, or of the named cluster's control plane.
func (d Dir) HostDir(name string) string { return filepath.Join(d.Path, "places", name) }

// CredentialsDir returns the directory of a cluster's certificates and keys.
func (d Dir) CredentialsDir(cluster string) string {
	return filepath.Join(d.Path, "credentials", cluster)
}

// VolumesDir returns the directory of a cluster's PVs in the containers runtime. All of its nodes share it.
func (d Dir) VolumesDir(cluster string) string { return filepath.Join(d.Path, "volumes", cluster) }

// DevicesDir returns the directory of the symbolic links to the block devices of a cluster's sized volumes.
func (d Dir) DevicesDir(cluster string) string { return filepath.Join(d.HostDir(cluster), "devices") }

// ImagesDir returns the directory of image archives that nodes import at startup.
func (d Dir) ImagesDir() string { return filepath.Join(d.Path, "images") }

// LoadBalancerEventsFile returns the path of the simulated load balancer's event log, which has one JSON object per line.
func (d Dir) LoadBalancerEventsFile() string {
	return filepath.Join(d.HostDir(LoadBalancerHostName), "events.jsonl")
}
