package kustomize

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// maxBaseBytes limits the size of a user base and the directories that it includes, to catch a wrong path early.
const maxBaseBytes = 16 << 20

// RenderedChecksumFile is the file in which package tree lists what it wrote. A directory that contains it is quorate's output and is
// excluded from an enclosing base.
const RenderedChecksumFile = ".quorate-rendered"

// baseFileTree holds the files of spec.base and of the kustomize directories that it includes. Paths are relative to root.
type baseFileTree struct {
	root       fs.FS
	dir        string // spec.base
	files      map[string][]byte
	unreadable map[string]string // reason by path
	loadedDirs []string          // each was loaded recursively
	size       int64
	umask      fs.FileMode // see Rendering.Umask
	// largestFile is reported as the likely cause if the size limit is exceeded.
	largestFile string
	largestSize int64
}

func newBaseFileTree(root fs.FS, dir string) *baseFileTree {
	return &baseFileTree{root: root, dir: dir, files: map[string][]byte{}, unreadable: map[string]string{}}
}

// loadDir reads a directory recursively, once. It uses fs.Sub, so that a disk-backed root can confine reads to that directory.
func (t *baseFileTree) loadDir(dir string) error {
	if t.root == nil || slices.ContainsFunc(t.loadedDirs, func(loadedDir string) bool { return isWithinDir(loadedDir, dir) }) {
		return nil
	}
	t.loadedDirs = append(t.loadedDirs, dir)
	files, err := fs.Sub(t.root, dir)
	if err != nil {
		return fmt.Errorf("cannot read spec.base: %w", err)
	}
	return fs.WalkDir(files, ".", func(relPath string, d fs.DirEntry, err error) error {
		if err != nil && relPath == "." {
			return fmt.Errorf("cannot read spec.base: %w", err)
		}
		name := path.Join(dir, relPath)
		_, read := t.files[name]
		skip := fs.SkipDir
		if !d.IsDir() {
			skip = nil
		}
		switch {
		case err != nil || !fs.ValidPath(relPath):
			t.unreadable[name] = describeUnreadable(err)
			return skip
		case relPath != "." && (d.Name() == ".git" || d.IsDir() && isRenderedOutputDir(files, relPath)):
			return skip
		case d.IsDir() || read:
			return nil
		}
		return t.loadFile(files, relPath, name, d)
	})
}

func describeUnreadable(err error) string {
	if err == nil {
		return "has a name that is not valid UTF-8: rename it"
	}
	return "cannot be read: " + err.Error()
}

func isRenderedOutputDir(files fs.FS, dir string) bool {
	_, err := fs.Stat(files, path.Join(dir, RenderedChecksumFile))
	return err == nil
}

// loadFile reads one file. An unreadable or irregular file is only recorded, since it matters only if something references it.
func (t *baseFileTree) loadFile(files fs.FS, relPath, name string, d fs.DirEntry) error {
	info, err := d.Info()
	if err != nil {
		t.unreadable[name] = describeUnreadable(err)
		return nil
	}
	if info.Mode().Type() == fs.ModeSymlink {
		if relPath, info, err = t.resolveFileSymlink(files, relPath, name); err != nil {
			t.unreadable[name] = err.Error()
			return nil
		}
	}
	if !info.Mode().IsRegular() {
		t.unreadable[name] = "is not a regular file"
		return nil
	}
	if info.Size() > t.largestSize {
		t.largestFile, t.largestSize = name, info.Size()
	}
	if t.size += info.Size(); t.size > maxBaseBytes {
		return fmt.Errorf("spec.base exceeds the limit of %d MiB (largest file: %s). Move large files that are not manifests out of the "+
			"directory", maxBaseBytes>>20, t.displayPath(t.largestFile))
	}
	data, err := fs.ReadFile(files, relPath)
	if err != nil {
		t.unreadable[name] = describeUnreadable(err)
		return nil
	}
	t.files[name] = data
	t.umask |= fs.ModePerm &^ info.Mode()
	return nil
}

// resolveFileSymlink returns a symlink's target. As in kustomize, the target must be inside the loaded directory.
func (t *baseFileTree) resolveFileSymlink(files fs.FS, link, name string) (string, fs.FileInfo, error) {
	to, err := fs.ReadLink(files, link)
	if err != nil {
		return "", nil, fmt.Errorf("is a symlink that cannot be read: %w", err)
	}
	target, err := evalSymlinks(files, link)
	if errors.Is(err, errSymlinkEscapes) { // the link may re-enter the directory, as ../base/x does in base
		dir := strings.TrimSuffix(strings.TrimSuffix(name, link), "/")
		if real, outer := evalSymlinks(t.root, name); outer == nil && dir != "" && strings.HasPrefix(real, dir+"/") {
			target, err = strings.TrimPrefix(real, dir+"/"), nil
		}
	}
	var info fs.FileInfo
	if err == nil {
		info, err = fs.Lstat(files, target)
	}
	switch {
	case errors.Is(err, errSymlinkEscapes):
		return "", nil, fmt.Errorf("is a symlink to %s, which is outside its directory. Replace the symlink with a copy of the file", to)
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return "", nil, fmt.Errorf("is a symlink to %s, which cannot be read: %w", to, err)
	case err != nil || !info.Mode().IsRegular():
		return "", nil, fmt.Errorf("is a symlink to %s, which is not a regular file: reference the target directly", to)
	}
	return target, info, nil
}

// displayPath returns a path relative to spec.base, for messages.
func (t *baseFileTree) displayPath(file string) string { return relativePath(t.dir, file) }

// filesFromCommonRoot returns all files, and the path of spec.base, relative to their closest common directory.
func (t *baseFileTree) filesFromCommonRoot() (files map[string][]byte, dir string) {
	top := t.dir
	for _, other := range t.loadedDirs {
		for !isWithinDir(top, other) {
			top = path.Dir(top)
		}
	}
	files = make(map[string][]byte, len(t.files))
	for name, data := range t.files {
		files[relativePath(top, name)] = data
	}
	return files, relativePath(top, t.dir)
}

// isWithinDir reports whether name is dir or below it.
func isWithinDir(dir, name string) bool {
	return dir == "." && name != ".." && !strings.HasPrefix(name, "../") || name == dir || strings.HasPrefix(name, dir+"/")
}

// relativePath returns name relative to dir. Both must be below the same root.
func relativePath(dir, name string) string {
	up := ""
	for !isWithinDir(dir, name) {
		dir, up = path.Dir(dir), up+"../"
	}
	rest := name
	if dir != "." {
		rest = strings.TrimPrefix(strings.TrimPrefix(name, dir), "/")
	}
	return path.Clean(up + rest)
}

// statPath inspects a path, which need not have been loaded.
func (t *baseFileTree) statPath(name string) (isDir, exists bool) {
	if t.root == nil || !fs.ValidPath(name) {
		return false, false
	}
	info, err := fs.Stat(t.root, name)
	return err == nil && info.IsDir(), err == nil
}

// escapesRoot reports whether a path leaves the root, directly or through a symlink.
func (t *baseFileTree) escapesRoot(name string) bool {
	if t.root == nil {
		return false
	}
	_, err := evalSymlinks(t.root, name)
	return errors.Is(err, errSymlinkEscapes)
}
