// Package processes finds and terminates a sandbox's processes by their command lines, so it also finds those that a crash orphaned.
// Start with FindByArgsUnderDir and TerminateAll.
package processes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sort"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Process is a running process and its command line.
type Process struct {
	PID  int
	Args []string
}

// ExecutableName returns the base name of argv[0].
func (p Process) ExecutableName() string {
	if len(p.Args) == 0 {
		return ""
	}
	return filepath.Base(p.Args[0])
}

// FindByArgsUnderDir returns the processes that have one of the executable names and an argument with a path under dir, sorted by PID.
func FindByArgsUnderDir(dir string, names ...string) ([]Process, error) {
	return findMatching(dir, func(process Process, prefix string) bool {
		return slices.Contains(names, process.ExecutableName()) && strings.Contains(process.commandLine(), prefix)
	})
}

// FindByExecutableUnderDir returns the processes whose argv[0] is under dir, sorted by PID.
func FindByExecutableUnderDir(dir string) ([]Process, error) {
	return findMatching(dir, func(process Process, prefix string) bool { return strings.HasPrefix(process.commandLine(), prefix) })
}

// findMatching returns the matching processes, excluding this one.
func findMatching(dir string, matches func(process Process, prefix string) bool) ([]Process, error) {
	all, err := listAllProcesses()
	if err != nil {
		return nil, fmt.Errorf("list the processes of %s: %w", dir, err)
	}
	prefix := filepath.Clean(dir) + string(filepath.Separator)
	var found []Process
	for _, process := range all {
		if process.PID != os.Getpid() && matches(process, prefix) {
			found = append(found, process)
		}
	}
	sort.Slice(found, func(i, j int) bool { return found[i].PID < found[j].PID })
	return found, nil
}

// commandLine joins the arguments, because listProcessesWithPS splits a path that contains spaces.
func (p Process) commandLine() string { return strings.Join(p.Args, " ") }

// listAllProcesses reads /proc, and falls back to ps.
func listAllProcesses() ([]Process, error) {
	entries, err := os.ReadDir("/proc")
	if err != nil || len(entries) == 0 {
		return listProcessesWithPS()
	}
	var all []Process
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		if args := readCmdline(pid); args != nil {
			all = append(all, Process{PID: pid, Args: args})
		}
	}
	return all, nil
}

// readCmdline reads a process's command line from /proc. It returns nil for exited processes, zombies and kernel threads.
func readCmdline(pid int) []string {
	data, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "cmdline"))
	if err != nil || len(data) == 0 {
		return nil
	}
	return strings.Split(strings.TrimRight(string(data), "\x00"), "\x00")
}

// MayBeRunning returns false only if the PID now has a different command line. A process without a command line may still be exiting.
func (p Process) MayBeRunning() bool {
	current := readCmdline(p.PID)
	return current == nil || slices.Equal(current, p.Args)
}

// listProcessesWithPS supports systems without /proc, such as macOS.
func listProcessesWithPS() ([]Process, error) {
	out, err := exec.Command("ps", "-axww", "-o", "pid=,args=").Output()
	if err != nil {
		return nil, fmt.Errorf("ps: %w", err)
	}
	var all []Process
	for line := range strings.SplitSeq(string(out), "\n") {
		fields := strings.Fields(line)
		if len(fields) < 2 {
			continue
		}
		if pid, err := strconv.Atoi(fields[0]); err == nil {
			all = append(all, Process{PID: pid, Args: fields[1:]})
		}
	}
	return all, nil
}

// exitPollInterval is needed because only child processes can be waited for.
const exitPollInterval = 20 * time.Millisecond

// TerminateAll sends SIGTERM to the processes that find returns, and SIGKILL after grace. It fails if ctx is done while some are still
// running. It succeeds only after two consecutive empty scans, because a process has no recognizable command line between fork and exec.
func TerminateAll(ctx context.Context, grace time.Duration, find func() ([]Process, error)) error {
	deadline := time.Now().Add(grace)
	ticker := time.NewTicker(exitPollInterval)
	defer ticker.Stop()
	signalled := map[int]bool{}
	for emptyScans := 0; emptyScans < 2; {
		running, err := find()
		if err != nil {
			return err
		}
		if emptyScans++; len(running) > 0 {
			emptyScans = 0
		}
		for _, process := range running {
			kill := grace == 0 || time.Now().After(deadline)
			if err := process.sendStopSignal(kill, signalled); err != nil {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return stillRunningError(running, context.Cause(ctx))
		case <-ticker.C:
		}
	}
	return nil
}

// sendStopSignal sends SIGKILL if kill is set, and otherwise SIGTERM, at most once.
func (p Process) sendStopSignal(kill bool, signalled map[int]bool) error {
	signal := syscall.SIGTERM
	if kill {
		signal = syscall.SIGKILL
	} else if signalled[p.PID] {
		return nil
	}
	signalled[p.PID] = true
	if err := syscall.Kill(p.PID, signal); err != nil && !errors.Is(err, syscall.ESRCH) {
		return fmt.Errorf("terminate %s (pid %d): %w", p.ExecutableName(), p.PID, err)
	}
	return nil
}

// stillRunningError returns nil if running is empty.
func stillRunningError(running []Process, cause error) error {
	if len(running) == 0 {
		return nil
	}
	return fmt.Errorf("wait for %d processes to exit, including %s (pid %d): %w", len(running), running[0].ExecutableName(),
		running[0].PID, cause)
}
