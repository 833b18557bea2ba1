package confinedfs

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// rootedFS is a directory that no path or symlink can escape. It is opened for each operation, so it needs no Close.
type rootedFS struct {
	root   string // the confinement boundary
	subdir string // slash-separated, relative to root
}

var errGitMetadata = errors.New("is git metadata, which may contain passwords or tokens")

// openRoot opens the directory for one operation on name. It rejects invalid paths and git metadata.
func (e rootedFS) openRoot(op, name string) (*os.Root, error) {
	// git~1 is the short name of .git on Windows.
	isGitDir := func(part string) bool { return strings.EqualFold(part, ".git") || strings.EqualFold(part, "git~1") }
	switch {
	case !fs.ValidPath(name):
		return nil, &fs.PathError{Op: op, Path: name, Err: fs.ErrInvalid}
	case slices.ContainsFunc(strings.Split(path.Join(e.subdir, name), "/"), isGitDir), slices.ContainsFunc(e.resolvedPathElements(name),
		isGitDir):
		return nil, &fs.PathError{Op: op, Path: name, Err: errGitMetadata}
	}
	top, err := os.OpenRoot(e.root)
	if err != nil || e.subdir == "." {
		return top, err
	}
	defer func() { _ = top.Close() }()
	return top.OpenRoot(filepath.FromSlash(e.subdir))
}

// resolvedPathElements returns the elements of a file's path after resolving symlinks, or nil if it does not exist.
func (e rootedFS) resolvedPathElements(name string) []string {
	top, err := resolveAbsPath(e.root)
	if err != nil {
		return nil
	}
	resolved, err := resolveAbsPath(filepath.Join(top, filepath.FromSlash(e.subdir), filepath.FromSlash(name)))
	if err != nil {
		return nil
	}
	rel, _ := relativeWithin(top, resolved)
	return strings.Split(rel, "/")
}

// withRootFS opens the directory, calls fn on the file and closes the directory.
func withRootFS[T any](e rootedFS, op, name string, fn func(fs.FS, string) (T, error)) (T, error) {
	root, err := e.openRoot(op, name)
	if err != nil {
		var none T
		return none, err
	}
	defer func() { _ = root.Close() }()
	return fn(root.FS(), name)
}

// Open implements fs.FS.
func (e rootedFS) Open(name string) (fs.File, error) { return withRootFS(e, "open", name, fs.FS.Open) }

// ReadFile implements fs.ReadFileFS.
func (e rootedFS) ReadFile(name string) ([]byte, error) {
	return withRootFS(e, "read", name, fs.ReadFile)
}

// ReadDir implements fs.ReadDirFS.
func (e rootedFS) ReadDir(name string) ([]fs.DirEntry, error) {
	return withRootFS(e, "read", name, fs.ReadDir)
}

// Stat implements fs.StatFS.
func (e rootedFS) Stat(name string) (fs.FileInfo, error) { return withRootFS(e, "stat", name, fs.Stat) }

// Lstat implements fs.ReadLinkFS.
func (e rootedFS) Lstat(name string) (fs.FileInfo, error) {
	return withRootFS(e, "stat", name, fs.Lstat)
}

// ReadLink implements fs.ReadLinkFS.
func (e rootedFS) ReadLink(name string) (string, error) {
	to, err := withRootFS(e, "read", name, fs.ReadLink)
	return filepath.ToSlash(to), err
}

// Sub returns a file system confined to a subdirectory.
func (e rootedFS) Sub(dir string) (fs.FS, error) {
	return rootedFS{e.root, path.Join(e.subdir, dir)}, nil
}

// unconfinedFS is an entire volume, used when there is no work tree. Only the directories that Sub returns are confined.
type unconfinedFS struct{ root string }

// Open implements fs.FS.
func (g unconfinedFS) Open(name string) (fs.File, error) { return os.DirFS(g.root).Open(name) }

// Stat implements fs.StatFS.
func (g unconfinedFS) Stat(name string) (fs.FileInfo, error) { return fs.Stat(os.DirFS(g.root), name) }

// Lstat implements fs.ReadLinkFS.
func (g unconfinedFS) Lstat(name string) (fs.FileInfo, error) {
	return fs.Lstat(os.DirFS(g.root), name)
}

// ReadLink implements fs.ReadLinkFS.
func (g unconfinedFS) ReadLink(name string) (string, error) {
	to, err := fs.ReadLink(os.DirFS(g.root), name)
	return filepath.ToSlash(to), err
}

// Sub returns a file system confined to dir.
func (g unconfinedFS) Sub(dir string) (fs.FS, error) {
	return rootedFS{filepath.Join(g.root, filepath.FromSlash(dir)), "."}, nil
}
