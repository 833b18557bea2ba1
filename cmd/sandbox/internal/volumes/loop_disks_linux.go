package volumes

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// maxAttachAttempts is ample even while other sandboxes are taking free loop devices.
const maxAttachAttempts = 100

// loopDisks stores each disk as a sparse file on a loop device. The kernel detaches a device when this process has exited and the device
// is no longer mounted (LO_FLAGS_AUTOCLEAR, loop(4)), so killing a cluster's hosts leaves none behind.
type loopDisks struct {
	imageDir, deviceDir string
	devices             map[string]*os.File // kept open, so that they stay attached
}

// NewLoopDisks returns Disks with their data in imageDir. Loop device numbers change when a cluster restarts, so each disk's path is a
// symbolic link in deviceDir. The result is not safe for concurrent use.
func NewLoopDisks(imageDir, deviceDir string) (Disks, error) {
	if err := errors.Join(os.RemoveAll(deviceDir), os.MkdirAll(deviceDir, 0o700), os.MkdirAll(imageDir, 0o700)); err != nil {
		return nil, fmt.Errorf("create the directories of the sized volumes: %w", err)
	}
	return loopDisks{imageDir, deviceDir, map[string]*os.File{}}, nil
}

func (d loopDisks) imagePath(name string) string { return filepath.Join(d.imageDir, name+".img") }

// Create renames the image after formatting it, so that a crash leaves no unformatted disk.
func (d loopDisks) Create(ctx context.Context, name string, size int64) error {
	if _, err := os.Stat(d.imagePath(name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	mkfs, err := exec.LookPath("mkfs." + fsType)
	if err != nil {
		return fmt.Errorf("format the disk: %w; install the package xfsprogs on the sandbox's machine", err)
	}
	temp := d.imagePath(name) + ".new"
	if err := errors.Join(os.WriteFile(temp, nil, 0o600), os.Truncate(temp, size)); err != nil {
		return fmt.Errorf("create a disk of %d bytes: %w", size, err)
	}
	if out, err := exec.CommandContext(ctx, mkfs, "-q", temp).CombinedOutput(); err != nil {
		return fmt.Errorf("format %s: %w: %s", temp, err, bytes.TrimSpace(out))
	}
	return os.Rename(temp, d.imagePath(name))
}

func (d loopDisks) Attach(name string, size int64) (string, error) {
	image, err := os.OpenFile(d.imagePath(name), os.O_RDWR, 0)
	if err != nil {
		return "", fmt.Errorf("open the disk: %w", err)
	}
	defer func() { _ = image.Close() }()
	var stat unix.Stat_t
	if err = unix.Fstat(int(image.Fd()), &stat); err == nil && stat.Size < size {
		err = image.Truncate(size)
	}
	if err != nil {
		return "", fmt.Errorf("expand the disk to %d bytes: %w", size, err)
	}
	if d.devices[name] == nil {
		device := findLoopDevice(&stat)
		if device == nil {
			if device, err = attachLoopDevice(image); err != nil {
				return "", fmt.Errorf("attach a loop device: %w; check that the kernel module loop is loaded", err)
			}
		}
		d.devices[name] = device
	}
	device, path := d.devices[name], filepath.Join(d.deviceDir, name)
	if err := unix.IoctlSetInt(int(device.Fd()), unix.LOOP_SET_CAPACITY, 0); err != nil {
		return "", fmt.Errorf("update the size of %s: %w", device.Name(), err)
	}
	if err := os.Symlink(device.Name(), path); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", fmt.Errorf("link to the loop device: %w", err)
	}
	return path, nil
}

func (d loopDisks) Delete(name string) error {
	if err := errors.Join(os.RemoveAll(filepath.Join(d.deviceDir, name)), os.RemoveAll(d.imagePath(name))); err != nil {
		return fmt.Errorf("delete the disk: %w", err)
	}
	if device := d.devices[name]; device != nil {
		delete(d.devices, name)
		return device.Close()
	}
	return nil
}

// findLoopDevice returns the device that is attached to the image, or nil. After a restart of this process, a node may still have it
// mounted, and mounting the image through a second device would corrupt the file system.
func findLoopDevice(image *unix.Stat_t) *os.File {
	attached, _ := filepath.Glob("/sys/block/loop*/loop") // the pattern is valid
	for _, dir := range attached {
		device, err := os.Open(filepath.Join("/dev", filepath.Base(filepath.Dir(dir))))
		if err != nil {
			continue // It is being detached.
		}
		if info, err := unix.IoctlLoopGetStatus64(int(device.Fd())); err == nil && info.Device == image.Dev && info.Inode == image.Ino {
			return device
		}
		_ = device.Close()
	}
	return nil
}

// attachLoopDevice retries if another process takes the free device first.
func attachLoopDevice(image *os.File) (*os.File, error) {
	control, err := os.Open("/dev/loop-control")
	if err != nil {
		return nil, err
	}
	defer func() { _ = control.Close() }()
	config := &unix.LoopConfig{Fd: uint32(image.Fd()), Info: unix.LoopInfo64{Flags: unix.LO_FLAGS_AUTOCLEAR}}
	for range maxAttachAttempts {
		number, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
		if err != nil {
			return nil, err
		}
		device, err := os.OpenFile(fmt.Sprintf("/dev/loop%d", number), os.O_RDWR, 0)
		if err != nil {
			return nil, err
		}
		if err = unix.IoctlLoopConfigure(int(device.Fd()), config); err == nil {
			return device, nil
		}
		_ = device.Close()
		if !errors.Is(err, unix.EBUSY) {
			return nil, err
		}
	}
	return nil, unix.EBUSY
}
