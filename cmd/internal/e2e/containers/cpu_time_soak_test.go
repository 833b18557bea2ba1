//go:build soak

package containers

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

// cpuTimes has the CPU time of each part of a system.
type cpuTimes map[string]time.Duration

// otherProcesses is the part for the sandbox, the kernel's threads and everything else on the machine.
const otherProcesses = "everything else"

// cpuMeter attributes processes to parts, by their network namespace as /proc/PID/ns/net names it, and by their command.
type cpuMeter map[string]func(command string) (part string)

// read counts a process that has exited with its parent (proc_pid_stat(5)).
func (m cpuMeter) read(t *testing.T) cpuTimes {
	const tick, firstTimeField = 10 * time.Millisecond, 11
	directories, err := filepath.Glob("/proc/[0-9]*")
	assert.NilError(t, err)
	times := cpuTimes{}
	for _, directory := range directories {
		stat, err := os.ReadFile(directory + "/stat")
		if err != nil {
			continue // it has exited
		}
		text, part := string(stat), otherProcesses
		end := strings.LastIndex(text, ")")
		if namespace, _ := os.Readlink(directory + "/ns/net"); m[namespace] != nil {
			part = m[namespace](text[strings.Index(text, "(")+1 : end])
		}
		for _, field := range strings.Fields(text[end+1:])[firstTimeField:][:4] {
			ticks, err := strconv.Atoi(field)
			assert.NilError(t, err)
			times[part] += time.Duration(ticks) * tick
		}
	}
	return times
}

func (m cpuMeter) measure(t *testing.T, action func()) (used cpuTimes, elapsed time.Duration) {
	before, began := m.read(t), time.Now()
	action()
	used, elapsed = m.read(t), time.Since(began)
	for part := range used {
		used[part] -= before[part]
	}
	return used, elapsed
}
