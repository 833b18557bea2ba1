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

// enclosure is a directory on disk out of which nothing leads. It is opened for each use, so that nobody has to close it.
type enclosure struct {
	top   string // the border
	below string // the directory in it, slash-separated
}

// errOfGit is the error of files that lie in a work tree, but are not part of it.
var errOfGit = errors.New("is git metadata, which may contain passwords or tokens")

// open opens the directory for one use of a file in it.
func (e enclosure) open(use, name string) (*os.Root, error) {
	// git~1 is its short name on Windows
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

// linked returns the parts of the path that a file has once all links are followed; nil if nothing is there.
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

// used returns what a use of a file in the directory gives.
func used[T any](e enclosure, use, name string, of func(fs.FS, string) (T, error)) (T, error) {
	root, err := e.open(use, name)
	if err != nil {
		var none T
		return none, err
	}
	defer func() { _ = root.Close() }()
	return of(root.FS(), name)
}

// Open opens a file.
func (e enclosure) Open(name string) (fs.File, error) { return used(e, "open", name, fs.FS.Open) }

// ReadFile reads a file.
func (e enclosure) ReadFile(name string) ([]byte, error) {
	return used(e, "read", name, fs.ReadFile)
}

// ReadDir lists a directory.
func (e enclosure) ReadDir(name string) ([]fs.DirEntry, error) {
	return used(e, "read", name, fs.ReadDir)
}

// Stat tells what a path leads to.
func (e enclosure) Stat(name string) (fs.FileInfo, error) { return used(e, "stat", name, fs.Stat) }

// Lstat tells what is at a path, even if it is a link.
func (e enclosure) Lstat(name string) (fs.FileInfo, error) { return used(e, "stat", name, fs.Lstat) }

// ReadLink returns where a link leads.
func (e enclosure) ReadLink(name string) (string, error) {
	to, err := used(e, "read", name, fs.ReadLink)
	return filepath.ToSlash(to), err
}

// Sub returns a directory in it, out of which nothing leads either.
func (e enclosure) Sub(dir string) (fs.FS, error) {
	return enclosure{e.top, path.Join(e.below, dir)}, nil
}

// openGround is a whole disk, on which every directory that is named has a border of its own.
type openGround struct{ top string }

// Open opens a file.
func (g openGround) Open(name string) (fs.File, error) { return os.DirFS(g.top).Open(name) }

// Stat tells what a path leads to.
func (g openGround) Stat(name string) (fs.FileInfo, error) { return fs.Stat(os.DirFS(g.top), name) }

// Lstat tells what is at a path, even if it is a link.
func (g openGround) Lstat(name string) (fs.FileInfo, error) { return fs.Lstat(os.DirFS(g.top), name) }

// ReadLink returns where a link leads.
func (g openGround) ReadLink(name string) (string, error) {
	to, err := fs.ReadLink(os.DirFS(g.top), name)
	return filepath.ToSlash(to), err
}

// Sub returns a directory on the disk.
func (g openGround) Sub(dir string) (fs.FS, error) {
	return enclosure{filepath.Join(g.top, filepath.FromSlash(dir)), "."}, nil
}
