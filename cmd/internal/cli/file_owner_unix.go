//go:build unix

package cli

import (
	"io/fs"
	"os"
	"syscall"
)

// preserveFileOwner gives f the owner of the file that it replaces, if permitted.
func preserveFileOwner(f *os.File, original fs.FileInfo) {
	if stat, ok := original.Sys().(*syscall.Stat_t); ok {
		_ = f.Chown(int(stat.Uid), int(stat.Gid)) // only root can change the owner; other users usually own the file already
	}
}
