//go:build soak

package containers

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"gotest.tools/v3/assert"
)

// freezeScript verifies that the directory $0 is on the XFS device $1, and freezes it until standard input is closed. It therefore also
// thaws the volume if the test is killed, or the container has exited.
const freezeScript = `trap '' INT TERM HUP PIPE
exec 3< "$0"
[ "$(stat -Lc %Hd:%Ld /dev/fd/3) $(stat -fc %T /dev/fd/3)" = "$1 xfs" ]
fsfreeze --freeze /dev/fd/3
echo frozen && cat || true
fsfreeze --unfreeze /dev/fd/3`

// freezeVolume blocks all writes to the data volume of a cluster's first replica, which must be of sizedStorageClass.
func (d *etcdDeployment) freezeVolume(cluster string) (thaw func()) {
	t := d.t
	t.Helper()
	volume := d.mustKubectl(cluster, "-n", d.settings.Name, "get", "pvc", "datadir-"+d.firstPodName(), "-o", "jsonpath={.spec.volumeName}")
	device := findLoopDevice(t, volume)
	cmd := exec.Command("sh", "-ec", freezeScript, findMount(t, device), device)
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe()
	assert.NilError(t, err)
	stdout, err := cmd.StdoutPipe()
	assert.NilError(t, err)
	assert.NilError(t, cmd.Start())
	thaw = sync.OnceFunc(func() {
		assert.Check(t, stdin.Close())
		assert.Check(t, cmd.Wait())
	})
	t.Cleanup(thaw)
	_, err = bufio.NewReader(stdout).ReadString('\n')
	assert.NilError(t, err, "cannot freeze %s", volume)
	return thaw
}

// findLoopDevice returns MAJOR:MINOR of the device of a sized volume.
func findLoopDevice(t *testing.T, volume string) string {
	t.Helper()
	files, err := filepath.Glob("/sys/block/loop*/loop/backing_file")
	assert.NilError(t, err)
	for _, file := range files {
		if image, err := os.ReadFile(file); err == nil && strings.HasSuffix(string(image), "/"+volume+".img\n") {
			return strings.TrimSpace(mustReadFile(t, filepath.Join(file, "../../dev")))
		}
	}
	t.Fatalf("PV %q is not a sized volume", volume)
	return ""
}

// findMount returns a path into the mount namespace of the node that has mounted the device.
func findMount(t *testing.T, device string) string {
	t.Helper()
	tables, err := filepath.Glob("/proc/[0-9]*/mountinfo")
	assert.NilError(t, err)
	for _, table := range tables {
		if name, _ := os.ReadFile(filepath.Join(table, "../comm")); string(name) != "kubelet\n" { // others may exit at any time
			continue
		}
		mounts, _ := os.ReadFile(table)
		for line := range strings.Lines(string(mounts)) {
			if fields := strings.Fields(line); fields[2] == device {
				return filepath.Join(table, "../root", fields[4])
			}
		}
	}
	t.Fatalf("no node has mounted device %s", device)
	return ""
}
