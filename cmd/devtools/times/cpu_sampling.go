package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sort"
	"time"
)

// clockTicksPerSecond is USER_HZ, the unit of /proc/stat (proc_stat(5)). It is 100 on all platforms that Go supports.
const clockTicksPerSecond = 100

// cpuSample is the cumulative CPU time of all processes at a point in time.
type cpuSample struct{ at, used float64 } // Unix seconds; CPU seconds

func readTotalCPUSeconds() (float64, error) {
	data, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, fmt.Errorf("read CPU usage (requires Linux): %w", err)
	}
	var user, nice, system, idle, wait, irq, soft int64
	if _, err := fmt.Sscanf(string(data), "cpu %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &wait, &irq, &soft); err != nil {
		return 0, fmt.Errorf("read /proc/stat: %w", err)
	}
	return float64(user+nice+system+irq+soft) / clockTicksPerSecond, nil
}

// recordCPUSamples appends samples to the file until the process is killed.
func recordCPUSamples(file string) error {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	for range time.Tick(time.Second / 10) {
		now, err := readTotalCPUSeconds()
		if err != nil {
			return err
		}
		if _, err := fmt.Fprintf(f, "%.2f %.2f\n", unixSeconds(time.Now()), now); err != nil {
			return err
		}
	}
	return errors.Join(err, f.Close())
}

func unixSeconds(t time.Time) float64 { return float64(t.UnixMilli()) / 1000 } //nolint:mnd // milliseconds

// cpuSamples is ordered oldest first.
type cpuSamples []cpuSample

func readCPUSamples(in io.Reader) (cpuSamples, error) {
	var p cpuSamples
	for lines := bufio.NewScanner(in); lines.Scan(); {
		var s cpuSample
		if _, err := fmt.Sscanf(lines.Text(), "%f %f", &s.at, &s.used); err != nil {
			return nil, fmt.Errorf("invalid CPU sample %q: %w", lines.Text(), err)
		}
		p = append(p, s)
	}
	return p, nil
}

func (p cpuSamples) cpuTimeBetween(from, to float64) float64 {
	return p.cpuTimeAt(to) - p.cpuTimeAt(from)
}

func (p cpuSamples) cpuTimeAt(at float64) float64 {
	i := sort.Search(len(p), func(i int) bool { return p[i].at >= at })
	switch {
	case len(p) == 0:
		return 0
	case i == 0:
		return p[0].used
	case i == len(p):
		return p[i-1].used
	}
	a, b := p[i-1], p[i]
	return a.used + (b.used-a.used)*(at-a.at)/(b.at-a.at)
}

// runToolAndLogCPU runs a Go tool and appends its finish time, CPU time and name to the file.
func runToolAndLogCPU(command []string, file string) error {
	cmd := exec.Command(command[0], command[1:]...) //nolint:noctx // the go command controls its lifetime
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	err := cmd.Run()
	if file == "" || cmd.ProcessState == nil || slices.Contains(command, "-V=full") { // only a version query
		return err
	}
	f, openErr := os.OpenFile(file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if openErr != nil {
		return openErr
	}
	spent := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	line := fmt.Sprintf("%.2f %.2f %s\n", unixSeconds(time.Now()), spent.Seconds(), filepath.Base(command[0]))
	if _, err := f.WriteString(line); err != nil { // a single write, because other processes append too
		return err
	}
	return errors.Join(err, f.Close())
}
