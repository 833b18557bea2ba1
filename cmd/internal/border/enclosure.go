package border

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// enclosure is a directory that no path or symlink can escape. It is opened for each operation, so it needs no Close.
type enclosure struct {
	top   string // the confinement boundary
	below string // slash-separated, relative to root
}

var errOfGit = errors.New("is git metadata, which may contain passwords or tokens")

// open opens the directory for one operation on name. It rejects invalid paths and git metadata.
func (e enclosure) open(use, name string) (*os.Root, error) {
	// git~1 is the short name of .git on Windows.
	ofGit := func(part string) bool { return strings.EqualFold(part, ".git") || strings.EqualFold(part, "git~1") }
	switch {
	case !fs.ValidPath(name):
		return nil, &fs.PathError{Op: use, Path: name, Err: fs.ErrInvalid}
	case slices.ContainsFunc(strings.Split(path.Join(e.below, name), "/"), ofGit), slices.ContainsFunc(e.linked(name), ofGit):
		return nil, &fs.PathError{Op: use, Path: name, Err: errOfGit}
	}
	top, err := os.OpenRoot(e.top)
	if err != nil || e.below == "." {
		return top, err
	}
	defer func() { _ = top.Close() }()
	return top.OpenRoot(filepath.FromSlash(e.below))
}

// linked returns the elements of a file's path after resolving symlinks, or nil if it does not exist.
func (e enclosure) linked(name string) []string {
	top, err := realPath(e.top)
	if err != nil {
		return nil
	}
	real, err := realPath(filepath.Join(top, filepath.FromSlash(e.below), filepath.FromSlash(name)))
	if err != nil {
		return nil
	}
	below, _ := within(top, real)
	return strings.Split(below, "/")
}

// used opens the directory, calls fn on the file and closes the directory.
func used[T any](e enclosure, use, name string, of func(fs.FS, string) (T, error)) (T, error) {
	root, err := e.open(use, name)
	if err != nil {
		var none T
		return none, err
	}
	defer func() { _ = root.Close() }()
	return of(root.FS(), name)
}

// Open implements fs.FS.
func (e enclosure) Open(name string) (fs.File, error) { return used(e, "open", name, fs.FS.Open) }

// ReadFile implements fs.ReadFileFS.
func (e enclosure) ReadFile(name string) ([]byte, error) {
	return used(e, "read", name, fs.ReadFile)
}

// ReadDir implements fs.ReadDirFS.
func (e enclosure) ReadDir(name string) ([]fs.DirEntry, error) {
	return used(e, "read", name, fs.ReadDir)
}

// Stat implements fs.StatFS.
func (e enclosure) Stat(name string) (fs.FileInfo, error) { return used(e, "stat", name, fs.Stat) }

// Lstat implements fs.ReadLinkFS.
func (e enclosure) Lstat(name string) (fs.FileInfo, error) { return used(e, "stat", name, fs.Lstat) }

// ReadLink implements fs.ReadLinkFS.
func (e enclosure) ReadLink(name string) (string, error) {
	to, err := used(e, "read", name, fs.ReadLink)
	return filepath.ToSlash(to), err
}

// Sub returns a file system confined to a subdirectory.
func (e enclosure) Sub(dir string) (fs.FS, error) {
	return enclosure{e.top, path.Join(e.below, dir)}, nil
}

// openGround is an entire volume, used when there is no work tree. Only the directories that Sub returns are confined.
type openGround struct{ top string }

// Open implements fs.FS.
func (g openGround) Open(name string) (fs.File, error) { return os.DirFS(g.top).Open(name) }

// Stat implements fs.StatFS.
func (g openGround) Stat(name string) (fs.FileInfo, error) { return fs.Stat(os.DirFS(g.top), name) }

// Lstat implements fs.ReadLinkFS.
func (g openGround) Lstat(name string) (fs.FileInfo, error) { return fs.Lstat(os.DirFS(g.top), name) }

// ReadLink implements fs.ReadLinkFS.
func (g openGround) ReadLink(name string) (string, error) {
	to, err := fs.ReadLink(os.DirFS(g.top), name)
	return filepath.ToSlash(to), err
}

// Sub returns a file system confined to dir.
func (g openGround) Sub(dir string) (fs.FS, error) {
	return enclosure{filepath.Join(g.top, filepath.FromSlash(dir)), "."}, nil
}
