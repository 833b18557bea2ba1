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

// Name returns the base name of argv[0].
func (p Process) Name() string {
	if len(p.Args) == 0 {
		return ""
	}
	return filepath.Base(p.Args[0])
}

// Under returns the processes that have one of the executable names and an argument with a path under dir, sorted by PID.
func Under(dir string, names ...string) ([]Process, error) {
	return find(dir, func(process Process, prefix string) bool {
		return slices.Contains(names, process.Name()) && mentions(process.Args, prefix)
	})
}

// From returns the processes whose argv[0] is under dir, sorted by PID.
func From(dir string) ([]Process, error) {
	return find(dir, func(process Process, prefix string) bool { return strings.HasPrefix(process.Args[0], prefix) })
}

// find returns the matching processes, excluding this one.
func find(dir string, belongs func(process Process, prefix string) bool) ([]Process, error) {
	all, err := list()
	if err != nil {
		return nil, fmt.Errorf("list the processes of %s: %w", dir, err)
	}
	prefix := filepath.Clean(dir) + string(filepath.Separator)
	var found []Process
	for _, process := range all {
		if process.PID != os.Getpid() && belongs(process, prefix) {
			found = append(found, process)
		}
	}
	sort.Slice(found, func(i, j int) bool { return found[i].PID < found[j].PID })
	return found, nil
}

// mentions reports whether an argument contains the path prefix, as in --data-dir=/path.
func mentions(args []string, prefix string) bool {
	for _, arg := range args {
		if strings.Contains(arg, prefix) {
			return true
		}
	}
	return false
}

// list reads /proc, and falls back to ps.
func list() ([]Process, error) {
	entries, err := os.ReadDir("/proc")
	if err != nil || len(entries) == 0 {
		return listByPS()
	}
	var all []Process
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		if args := arguments(pid); args != nil {
			all = append(all, Process{PID: pid, Args: args})
		}
	}
	return all, nil
}

// arguments reads a process's command line from /proc. It returns nil for exited processes, zombies and kernel threads.
func arguments(pid int) []string {
	data, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "cmdline"))
	if err != nil || len(data) == 0 {
		return nil
	}
	return strings.Split(strings.TrimRight(string(data), "\x00"), "\x00")
}

// Runs returns false only if the PID now has a different command line. A process without a command line may still be exiting.
func (p Process) Runs() bool {
	now := arguments(p.PID)
	return now == nil || slices.Equal(now, p.Args)
}

// listByPS supports systems without /proc, such as macOS.
func listByPS() ([]Process, error) {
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

// endPoll is needed because only child processes can be waited for.
const endPoll = 20 * time.Millisecond

// End sends SIGTERM to the processes that find returns, and SIGKILL after grace. It fails if ctx is done while some are still running. It
// succeeds only after two consecutive empty scans, because a process has no recognizable command line between fork and exec.
func End(ctx context.Context, grace time.Duration, find func() ([]Process, error)) error {
	deadline := time.Now().Add(grace)
	ticker := time.NewTicker(endPoll)
	defer ticker.Stop()
	asked := map[int]bool{}
	for unseen := 0; unseen < 2; {
		running, err := find()
		if err != nil {
			return err
		}
		if unseen++; len(running) > 0 {
			unseen = 0
		}
		for _, process := range running {
			kill := grace == 0 || time.Now().After(deadline)
			if err := process.end(kill, asked); err != nil {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return stillThere(running, context.Cause(ctx))
		case <-ticker.C:
		}
	}
	return nil
}

// end sends SIGKILL if kill is set, and otherwise SIGTERM, at most once.
func (p Process) end(kill bool, asked map[int]bool) error {
	signal := syscall.SIGTERM
	if kill {
		signal = syscall.SIGKILL
	} else if asked[p.PID] {
		return nil
	}
	asked[p.PID] = true
	if err := syscall.Kill(p.PID, signal); err != nil && !errors.Is(err, syscall.ESRCH) {
		return fmt.Errorf("terminate %s (pid %d): %w", p.Name(), p.PID, err)
	}
	return nil
}

// stillThere returns nil if running is empty.
func stillThere(running []Process, why error) error {
	if len(running) == 0 {
		return nil
	}
	return fmt.Errorf("wait for %d processes to exit, including %s (pid %d): %w", len(running), running[0].Name(), running[0].PID, why)
}
