//go:build linux

package containers

import (
	"bytes"
	"context"
	"debug/elf"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"quorate.dev/quorate/cmd/sandbox/internal/hostinit"
	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
	"quorate.dev/quorate/cmd/sandbox/internal/images"
	"quorate.dev/quorate/cmd/sandbox/internal/kubernetes"
	"quorate.dev/quorate/cmd/sandbox/internal/namespaces"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// LoadImage builds the image ref from static binaries, with the first as its entry point, and imports it on every running node. Other
// nodes import it when they start.
func (m Manager) LoadImage(ctx context.Context, spec *state.Spec, ref string, binaries ...string) error {
	for _, binary := range binaries {
		if err := requireStaticBinary(binary); err != nil {
			return err
		}
	}
	return m.LoadArchive(ctx, spec, ref, func(file string) error { return images.WriteArchive(file, ref, binaries...) })
}

// LoadArchive calls write to create the archive of the image ref, and imports it like LoadImage.
func (m Manager) LoadArchive(ctx context.Context, spec *state.Spec, ref string, write func(file string) error) error {
	if err := os.MkdirAll(m.Dir.ImagesDir(), 0o700); err != nil {
		return fmt.Errorf("create the image directory: %w", err)
	}
	archive := filepath.Join(m.Dir.ImagesDir(), strings.NewReplacer("/", "_", ":", "_", "@", "_").Replace(ref)+".tar")
	if err := write(archive); err != nil {
		return err
	}
	layout, err := hosts.NewLayout(spec)
	if err != nil {
		return err
	}
	failures := make([]error, len(layout.Hosts))
	var imports sync.WaitGroup
	for i, host := range layout.Hosts {
		if host.Kind == hosts.Node {
			imports.Go(func() { failures[i] = m.importImageOnNode(ctx, host, archive) })
		}
	}
	imports.Wait()
	return errors.Join(failures...)
}

// importImageOnNode does nothing if the node is down.
func (m Manager) importImageOnNode(ctx context.Context, host hosts.Host, archive string) error {
	process, isRunning, err := m.runningInitProcess(host.Name)
	if err != nil || !isRunning {
		return err
	}
	hostConfig, err := hostinit.ReadHostConfig(m.hostConfigPath(host.Name))
	if err != nil {
		return err
	}
	var output bytes.Buffer
	cmd := exec.CommandContext(ctx, m.Binaries.Path("ctr"), "--address", kubernetes.ContainerdSocket, "--namespace", "k8s.io", "images",
		"import",
		archive)
	cmd.Dir, cmd.Stdout, cmd.Stderr = "/", &output, &output
	if err := namespaces.RunInNamespaces(process.PID, cmd, namespaces.Mount); err != nil {
		return fmt.Errorf("import %s on node %s: %w: %s", archive, host.Name, err, strings.TrimSpace(output.String()))
	}
	return hostConfig.Images.MarkImported(archive)
}

// requireStaticBinary rejects a dynamically linked binary, because the image has no dynamic linker.
func requireStaticBinary(binary string) error {
	file, err := elf.Open(binary)
	if err != nil {
		return fmt.Errorf("read the program %s: %w", binary, err)
	}
	defer func() { _ = file.Close() }()
	for _, part := range file.Progs {
		if part.Type == elf.PT_INTERP {
			return fmt.Errorf("%s is dynamically linked, but sandbox images contain no shared libraries: build it with CGO_ENABLED=0",
				binary)
		}
	}
	return nil
}
