//go:build linux

package hostinit

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// keepVolumesWorldWritable makes existing and newly created volumes writable for all users. The hostPath provisioner creates them
// writable only for root, and the kubelet does not apply fsGroup to them as it does to cloud disks.
func (s supervisor) keepVolumesWorldWritable(ctx context.Context) error {
	if s.VolumeDir == "" {
		return nil
	}
	watch, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return fmt.Errorf("watch volumes: %w", err)
	}
	events := os.NewFile(uintptr(watch), "volumes")
	if _, err := unix.InotifyAddWatch(watch, s.VolumeDir, unix.IN_CREATE|unix.IN_ONLYDIR); err != nil {
		_ = events.Close()
		return fmt.Errorf("watch volumes in %s: %w", s.VolumeDir, err)
	}
	context.AfterFunc(ctx, func() { _ = events.Close() })
	go func() {
		buffer := make([]byte, 4096) // Any event triggers a full pass, so its contents are ignored.
		for err := error(nil); err == nil; _, err = events.Read(buffer) {
			s.makeVolumesWorldWritable()
		}
	}()
	return nil
}

func (s supervisor) makeVolumesWorldWritable() {
	volumes, err := filepath.Glob(filepath.Join(s.VolumeDir, "*"))
	for _, volume := range volumes {
		if err == nil {
			err = os.Chmod(volume, 0o777) //nolint:gosec // any pod that mounts the PVC may write
		}
	}
	if err != nil && !os.IsNotExist(err) {
		s.logf("cannot make volumes writable for non-root users: %v", err)
	}
}
