//go:build linux

// Package hostinit is PID 1 of an emulated host. It sets up the host's private mounts, starts and restarts its components, and reaps
// orphaned processes. Killing it kills everything on the host. Start with Run and HostConfig.
package hostinit

import (
	"encoding/json"
	"fmt"
	"os"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// HostConfig configures the init process of one emulated host. It contains file paths, but no secrets.
type HostConfig struct {
	HostName    string             `json:"host_name"`
	StartedFile string             `json:"started"` // created once the host is usable
	LogDir      string             `json:"logs"`
	KeepVisible []string           `json:"keep"` // directories that Mounts must not hide
	Mounts      []PrivateMount     `json:"covers"`
	Sysctls     []string           `json:"sysctls"`    // machine-wide sysctls, such as kernel/panic, to replace with private copies
	SysctlDir   string             `json:"sysctl_dir"` // contains the private copies
	IPForward   bool               `json:"forward"`
	IPv6        bool               `json:"ipv6"`
	VolumeDir   string             `json:"volumes"`    // optional; its subdirectories are made world-writable
	Components  []Component        `json:"components"` // started in no particular order
	Images      *ImageImportConfig `json:"images"`
	Environment []string           `json:"environment"` // NAME=value pairs for every component

	CgroupNamespace bool `json:"cgroup_namespace,omitempty"` // the host has its own, and needs a matching cgroup2 mount
}

// PrivateMount hides a directory or file of the machine behind a bind mount or a tmpfs.
type PrivateMount struct {
	Target       string `json:"target"`
	Source       string `json:"source,omitempty"` // bind-mounted; empty for a tmpfs
	CreateTarget bool   `json:"make,omitempty"`   // needed if Target is under another private mount
}

// Component is one supervised process.
type Component struct {
	Name             string     `json:"name"`
	Args             []string   `json:"args"`             // Args[0] is the path of the executable
	WaitForSocket    string     `json:"socket,omitempty"` // must exist before each start
	WaitForImages    bool       `json:"images,omitempty"` // wait for RequiredArchives to be imported
	WaitForAPIServer *APIServer `json:"api,omitempty"`    // must be ready before each start
}

// APIServer identifies an API server to wait for, so that its clients do not crash-loop while it starts.
type APIServer struct {
	URL    string `json:"url"` // https://host:port
	CAFile string `json:"authority"`
}

// ImageImportConfig lists the image archives to import into containerd. Each version of an archive is imported once.
type ImageImportConfig struct {
	Command          []string  `json:"command"`  // the archive's path is appended
	RequiredArchives []string  `json:"needed"`   // imported first; components wait for them
	Archives         []string  `json:"archives"` // imported once the API server is ready
	APIServer        APIServer `json:"api"`
	ExtraDir         string    `json:"extra"`  // contains additional *.tar archives
	MarkerDir        string    `json:"notes"`  // contains one marker file per imported archive
	DoneFile         string    `json:"all"`    // created once all archives are imported
	Socket           string    `json:"socket"` // containerd's socket
}

// ReadHostConfig reads a HostConfig from a JSON file.
func ReadHostConfig(file string) (HostConfig, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return HostConfig{}, fmt.Errorf("read the host configuration: %w", err)
	}
	var config HostConfig
	if err := json.Unmarshal(data, &config); err != nil {
		return HostConfig{}, fmt.Errorf("parse the host configuration %s: %w", file, err)
	}
	return config, nil
}

// WriteFile atomically writes the configuration as JSON.
func (c HostConfig) WriteFile(file string) error {
	data, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return fmt.Errorf("encode the configuration of host %s: %w", c.HostName, err)
	}
	return state.WriteFileAtomic(file, append(data, '\n'))
}
