//go:build linux

package hostinit

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestExistingAndNewVolumesBecomeWorldWritable(t *testing.T) {
	dir := t.TempDir()
	createVolume := func(name string) string {
		volume := filepath.Join(dir, name)
		if err := os.Mkdir(volume, 0o750); err != nil {
			t.Fatal(err)
		}
		return volume
	}
	before := createVolume("before")
	s := supervisor{HostConfig: HostConfig{VolumeDir: dir}, logOutput: t.Output()}
	if err := s.keepVolumesWorldWritable(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, volume := range []string{before, createVolume("after")} {
		deadline := time.Now().Add(30 * time.Second)
		for info, err := os.Stat(volume); err != nil || info.Mode().Perm() != 0o777; info, err = os.Stat(volume) {
			if time.Now().After(deadline) {
				t.Fatalf("%s is still inaccessible: %v, %v", volume, info, err)
			}
			time.Sleep(time.Millisecond)
		}
	}
}
