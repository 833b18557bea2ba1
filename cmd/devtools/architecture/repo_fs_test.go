package architecture

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
)

// repoFS is the repository, for tests that walk it.
//
// If a test opens a directory with package os, Go's test cache depends on the modification time of every entry. The root contains .git
// and bin, which change with every run of make, so repoFS opens the root with a system call. The cache still depends on the root's own
// modification time, which changes when an entry is added or removed, and on every file and subdirectory that is read.
type repoFS struct{}

func (repoFS) Open(name string) (fs.File, error) { return os.DirFS(repoRoot).Open(name) }

func (repoFS) Stat(name string) (fs.FileInfo, error) { return fs.Stat(os.DirFS(repoRoot), name) }

func (repoFS) ReadDir(name string) ([]fs.DirEntry, error) {
	if name != "." {
		return fs.ReadDir(os.DirFS(repoRoot), name)
	}
	if _, err := os.Stat(repoRoot); err != nil {
		return nil, err
	}
	fd, err := syscall.Open(repoRoot, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	root := os.NewFile(uintptr(fd), repoRoot)
	defer func() { _ = root.Close() }()
	entries, err := root.ReadDir(-1)
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return entries, err
}
