//go:build linux

package hostinit

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/namespaces"
)

const filePollInterval = 20 * time.Millisecond

// Run runs the init process of an emulated host until ctx is done. It first waits for the parent to signal on proceed that the network is
// configured, and fails if the parent exits instead.
func Run(ctx context.Context, file string, proceed io.Reader, logOutput io.Writer) error {
	config, err := ReadHostConfig(file)
	if err != nil {
		return err
	}
	reaper := startChildReaper()
	if err := config.setUpNamespaces(); err != nil {
		return fmt.Errorf("prepare host %s: %w", config.HostName, err)
	}
	if err := waitForProceedMessage(proceed, config.HostName); err != nil {
		return err
	}
	s := supervisor{config, reaper, logOutput, make(chan struct{})}
	if err := s.startComponents(ctx); err != nil {
		return err
	}
	if err := os.WriteFile(config.StartedFile, []byte(time.Now().Format(time.RFC3339Nano)), 0o600); err != nil {
		return fmt.Errorf("record that host %s has started: %w", config.HostName, err)
	}
	<-ctx.Done()
	return nil // All processes of the host exit with PID 1.
}

func waitForProceedMessage(proceed io.Reader, host string) error {
	line, err := bufio.NewReader(proceed).ReadString('\n')
	if line == namespaces.ProceedMessage {
		return nil
	}
	return errors.Join(fmt.Errorf("host %s was not connected to the network: its parent process exited", host), err)
}

// supervisor runs the components of an emulated host.
type supervisor struct {
	HostConfig
	reaper                 *childReaper
	logOutput              io.Writer
	requiredImagesImported chan struct{} // closed after the import
}

// startComponents starts the image import and all components in the background. They run until ctx is done.
func (s supervisor) startComponents(ctx context.Context) error {
	if err := os.MkdirAll(s.LogDir, 0o700); err != nil {
		return fmt.Errorf("create the log directory: %w", err)
	}
	if err := s.keepVolumesWorldWritable(ctx); err != nil {
		return err
	}
	if s.Images != nil {
		go s.importImagesWithRetry(ctx)
	}
	for _, component := range s.Components {
		log, err := os.OpenFile(filepath.Join(s.LogDir, component.Name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err != nil {
			return fmt.Errorf("open the log of %s: %w", component.Name, err)
		}
		go s.runWithRestarts(ctx, component, log)
	}
	return nil
}

// runWithRestarts runs one component, and restarts it with backoff whenever it exits.
func (s supervisor) runWithRestarts(ctx context.Context, component Component, log *os.File) {
	if component.WaitForImages {
		select {
		case <-ctx.Done():
			return
		case <-s.requiredImagesImported:
		}
	}
	for wait := time.Duration(0); s.waitForFile(ctx, component.WaitForSocket) && s.waitForAPIServer(ctx, component.WaitForAPIServer); {
		began := time.Now()
		err := s.reaper.runAndWait(component.Args, s.Environment, log)
		wait = nextRestartBackoff(wait, time.Since(began))
		s.logf("%s exited after %s (%v); restarting in %s", component.Name, time.Since(began).Round(time.Millisecond), err, wait)
		if !sleepWithContext(ctx, wait) {
			return
		}
	}
}

// waitForFile waits until path exists. It returns false if ctx is done first.
func (s supervisor) waitForFile(ctx context.Context, path string) bool {
	for path != "" {
		if _, err := os.Stat(path); err == nil {
			break
		}
		if !sleepWithContext(ctx, filePollInterval) {
			return false
		}
	}
	return ctx.Err() == nil
}

func (s supervisor) logf(format string, args ...any) {
	fmt.Fprintf(s.logOutput, "%s %s: "+format+"\n", append([]any{time.Now().Format(time.RFC3339Nano), s.HostName}, args...)...)
}

// sleepWithContext sleeps for d. It returns false if ctx is done first.
func sleepWithContext(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}
