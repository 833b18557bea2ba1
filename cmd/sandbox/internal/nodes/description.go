//go:build linux

// Package hostinit is PID 1 of an emulated host. It sets up the host's private mounts, starts and restarts its components, and reaps
// orphaned processes. Killing it kills everything on the host. Start with Run and HostConfig.
package nodes

import (
	"encoding/json"
	"fmt"
	"os"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// Description configures the init process of one emulated host. It contains file paths, but no secrets.
type Description struct {
	HostName    string      `json:"host_name"`
	Started     string      `json:"started"` // created once the host is usable
	Logs        string      `json:"logs"`
	Keep        []string    `json:"keep"` // directories that Mounts must not hide
	Covers      []Cover     `json:"covers"`
	Sysctls     []string    `json:"sysctls"`    // machine-wide sysctls, such as kernel/panic, to replace with private copies
	SysctlDir   string      `json:"sysctl_dir"` // contains the private copies
	Forward     bool        `json:"forward"`
	IPv6        bool        `json:"ipv6"`
	Volumes     string      `json:"volumes"`    // optional; its subdirectories are made world-writable
	Components  []Component `json:"components"` // started in no particular order
	Images      *Images     `json:"images"`
	Environment []string    `json:"environment"` // NAME=value pairs for every component
}

// Cover hides a directory of the machine behind a bind mount or a tmpfs.
type Cover struct {
	Target string `json:"target"`
	Source string `json:"source,omitempty"` // directory to bind-mount; empty for a tmpfs
	Make   bool   `json:"make,omitempty"`   // needed if Target is under another private mount
}

// Component is one supervised process.
type Component struct {
	Name   string   `json:"name"`
	Args   []string `json:"args"`             // Args[0] is the path of the executable
	Socket string   `json:"socket,omitempty"` // must exist before each start
	Images bool     `json:"images,omitempty"` // wait for RequiredArchives to be imported
	API    *API     `json:"api,omitempty"`    // must be ready before each start
}

// API identifies an API server to wait for, so that its clients do not crash-loop while it starts.
type API struct {
	URL       string `json:"url"` // https://host:port
	Authority string `json:"authority"`
}

// Images lists the image archives to import into containerd. Each version of an archive is imported once.
type Images struct {
	Command  []string `json:"command"`  // the archive's path is appended
	Needed   []string `json:"needed"`   // imported first; components wait for them
	Archives []string `json:"archives"` // imported once the API server is ready
	API      API      `json:"api"`
	Extra    string   `json:"extra"`  // contains additional *.tar archives
	Notes    string   `json:"notes"`  // contains one marker file per imported archive
	All      string   `json:"all"`    // created once all archives are imported
	Socket   string   `json:"socket"` // containerd's socket
}

// Read reads a HostConfig from a JSON file.
func Read(file string) (Description, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return Description{}, fmt.Errorf("read the host configuration: %w", err)
	}
	var description Description
	if err := json.Unmarshal(data, &description); err != nil {
		return Description{}, fmt.Errorf("parse the host configuration %s: %w", file, err)
	}
	return description, nil
}

// Write atomically writes the configuration as JSON.
func (d Description) Write(file string) error {
	data, err := json.MarshalIndent(d, "", "  ")
	if err != nil {
		return fmt.Errorf("encode the configuration of host %s: %w", d.HostName, err)
	}
	return state.WriteFile(file, append(data, '\n'))
}
