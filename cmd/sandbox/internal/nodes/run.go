//go:build linux

package nodes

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

const filePoll = 20 * time.Millisecond

// Run runs the init process of an emulated host until ctx is done. It first waits for the parent to signal on proceed that the network is
// configured, and fails if the parent exits instead.
func Run(ctx context.Context, file string, proceed io.Reader, narrate io.Writer) error {
	description, err := Read(file)
	if err != nil {
		return err
	}
	reaper := newReaper()
	if err := description.prepare(); err != nil {
		return fmt.Errorf("prepare host %s: %w", description.HostName, err)
	}
	if err := awaitProceed(proceed, description.HostName); err != nil {
		return err
	}
	s := supervisor{description, reaper, narrate, make(chan struct{})}
	if err := s.start(ctx); err != nil {
		return err
	}
	if err := os.WriteFile(description.Started, []byte(time.Now().Format(time.RFC3339Nano)), 0o600); err != nil {
		return fmt.Errorf("record that host %s has started: %w", description.HostName, err)
	}
	<-ctx.Done()
	return nil // All processes of the host exit with PID 1.
}

func awaitProceed(proceed io.Reader, place string) error {
	line, err := bufio.NewReader(proceed).ReadString('\n')
	if line == namespaces.Proceed {
		return nil
	}
	return errors.Join(fmt.Errorf("host %s was not connected to the network: its parent process exited", place), err)
}

// supervisor runs the components of an emulated host.
type supervisor struct {
	Description
	reaper   *reaper
	narrate  io.Writer
	imported chan struct{} // closed after the import
}

// start starts the image import and all components in the background. They run until ctx is done.
func (s supervisor) start(ctx context.Context) error {
	if err := os.MkdirAll(s.Logs, 0o700); err != nil {
		return fmt.Errorf("create the log directory: %w", err)
	}
	if err := s.openVolumes(ctx); err != nil {
		return err
	}
	if s.Images != nil {
		go s.importImages(ctx)
	}
	for _, component := range s.Components {
		log, err := os.OpenFile(filepath.Join(s.Logs, component.Name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err != nil {
			return fmt.Errorf("open the log of %s: %w", component.Name, err)
		}
		go s.supervise(ctx, component, log)
	}
	return nil
}

// supervise runs one component, and restarts it with backoff whenever it exits.
func (s supervisor) supervise(ctx context.Context, component Component, log *os.File) {
	if component.Images {
		select {
		case <-ctx.Done():
			return
		case <-s.imported:
		}
	}
	for wait := time.Duration(0); s.awaitFile(ctx, component.Socket) && s.awaitAPI(ctx, component.API); {
		began := time.Now()
		err := s.reaper.run(component.Args, s.Environment, log)
		wait = backOff(wait, time.Since(began))
		s.say("%s exited after %s (%v); restarting in %s", component.Name, time.Since(began).Round(time.Millisecond), err, wait)
		if !pause(ctx, wait) {
			return
		}
	}
}

// awaitFile waits until path exists. It returns false if ctx is done first.
func (s supervisor) awaitFile(ctx context.Context, path string) bool {
	for path != "" {
		if _, err := os.Stat(path); err == nil {
			break
		}
		if !pause(ctx, filePoll) {
			return false
		}
	}
	return ctx.Err() == nil
}

func (s supervisor) say(format string, args ...any) {
	fmt.Fprintf(s.narrate, "%s %s: "+format+"\n", append([]any{time.Now().Format(time.RFC3339Nano), s.HostName}, args...)...)
}

// pause sleeps for d. It returns false if ctx is done first.
func pause(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}
