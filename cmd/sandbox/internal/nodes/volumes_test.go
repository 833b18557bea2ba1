//go:build linux

package nodes

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestOpenVolumes(t *testing.T) {
	dir := t.TempDir()
	made := func(name string) string {
		volume := filepath.Join(dir, name)
		if err := os.Mkdir(volume, 0o750); err != nil {
			t.Fatal(err)
		}
		return volume
	}
	before := made("before")
	s := supervisor{Description: Description{Volumes: dir}, narrate: t.Output()}
	if err := s.openVolumes(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, volume := range []string{before, made("after")} {
		deadline := time.Now().Add(30 * time.Second)
		for info, err := os.Stat(volume); err != nil || info.Mode().Perm() != 0o777; info, err = os.Stat(volume) {
			if time.Now().After(deadline) {
				t.Fatalf("%s is still inaccessible: %v, %v", volume, info, err)
			}
			time.Sleep(time.Millisecond)
		}
	}
}
