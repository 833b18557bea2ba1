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

// RenderedList is the file in which package tree lists what it wrote. A directory that contains it is quorate's output and is excluded
// from an enclosing base.
const RenderedList = ".quorate-rendered"

// baseTree holds the files of spec.base and of the kustomize directories that it includes. Paths are relative to root.
type baseTree struct {
	root   fs.FS
	dir    string // spec.base
	files  map[string][]byte
	odd    map[string]string // reason by path
	loaded []string          // each was loaded recursively
	size   int64
	// largest is reported as the likely cause if the size limit is exceeded.
	largest     string
	largestSize int64
}

func newBaseTree(root fs.FS, dir string) *baseTree {
	return &baseTree{root: root, dir: dir, files: map[string][]byte{}, odd: map[string]string{}}
}

// load reads a directory recursively, once. It uses fs.Sub, so that a disk-backed root can confine reads to that directory.
func (t *baseTree) load(dir string) error {
	if t.root == nil || slices.ContainsFunc(t.loaded, func(of string) bool { return includes(of, dir) }) {
		return nil
	}
	t.loaded = append(t.loaded, dir)
	files, err := fs.Sub(t.root, dir)
	if err != nil {
		return fmt.Errorf("cannot read spec.base: %w", err)
	}
	return fs.WalkDir(files, ".", func(below string, d fs.DirEntry, err error) error {
		if err != nil && below == "." {
			return fmt.Errorf("cannot read spec.base: %w", err)
		}
		name := path.Join(dir, below)
		_, read := t.files[name]
		skip := fs.SkipDir
		if !d.IsDir() {
			skip = nil
		}
		switch {
		case err != nil || !fs.ValidPath(below):
			t.odd[name] = unreadable(err)
			return skip
		case below != "." && (d.Name() == ".git" || d.IsDir() && isRendered(files, below)):
			return skip
		case d.IsDir() || read:
			return nil
		}
		return t.read(files, below, name, d)
	})
}

func unreadable(err error) string {
	if err == nil {
		return "has a name that is not valid UTF-8: rename it"
	}
	return "cannot be read: " + err.Error()
}

func isRendered(files fs.FS, dir string) bool {
	_, err := fs.Stat(files, path.Join(dir, RenderedList))
	return err == nil
}

// read reads one file. An unreadable or irregular file is only recorded, since it matters only if something references it.
func (t *baseTree) read(files fs.FS, below, name string, d fs.DirEntry) error {
	info, err := d.Info()
	if err != nil {
		t.odd[name] = unreadable(err)
		return nil
	}
	if info.Mode().Type() == fs.ModeSymlink {
		if below, info, err = t.follow(files, below, name); err != nil {
			t.odd[name] = err.Error()
			return nil
		}
	}
	if !info.Mode().IsRegular() {
		t.odd[name] = "is not a regular file"
		return nil
	}
	if info.Size() > t.largestSize {
		t.largest, t.largestSize = name, info.Size()
	}
	if t.size += info.Size(); t.size > maxBaseBytes {
		return fmt.Errorf("spec.base exceeds the limit of %d MiB (largest file: %s). Move large files that are not manifests out of the "+
			"directory", maxBaseBytes>>20, t.name(t.largest))
	}
	data, err := fs.ReadFile(files, below)
	if err != nil {
		t.odd[name] = unreadable(err)
		return nil
	}
	t.files[name] = data
	return nil
}

// follow returns a symlink's target. As in kustomize, the target must be inside the loaded directory.
func (t *baseTree) follow(files fs.FS, link, name string) (string, fs.FileInfo, error) {
	to, err := fs.ReadLink(files, link)
	if err != nil {
		return "", nil, fmt.Errorf("is a symlink that cannot be read: %w", err)
	}
	target, err := followed(files, link)
	if errors.Is(err, errLeadsOut) { // the link may re-enter the directory, as ../base/x does in base
		dir := strings.TrimSuffix(strings.TrimSuffix(name, link), "/")
		if real, outer := followed(t.root, name); outer == nil && dir != "" && strings.HasPrefix(real, dir+"/") {
			target, err = strings.TrimPrefix(real, dir+"/"), nil
		}
	}
	var info fs.FileInfo
	if err == nil {
		info, err = fs.Lstat(files, target)
	}
	switch {
	case errors.Is(err, errLeadsOut):
		return "", nil, fmt.Errorf("is a symlink to %s, which is outside its directory. Replace the symlink with a copy of the file", to)
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return "", nil, fmt.Errorf("is a symlink to %s, which cannot be read: %w", to, err)
	case err != nil || !info.Mode().IsRegular():
		return "", nil, fmt.Errorf("is a symlink to %s, which is not a regular file: reference the target directly", to)
	}
	return target, info, nil
}

// name returns a path relative to spec.base, for messages.
func (t *baseTree) name(file string) string { return seenFrom(t.dir, file) }

// rooted returns all files, and the path of spec.base, relative to their closest common directory.
func (t *baseTree) rooted() (files map[string][]byte, dir string) {
	top := t.dir
	for _, other := range t.loaded {
		for !includes(top, other) {
			top = path.Dir(top)
		}
	}
	files = make(map[string][]byte, len(t.files))
	for name, data := range t.files {
		files[seenFrom(top, name)] = data
	}
	return files, seenFrom(top, t.dir)
}

// includes reports whether name is dir or below it.
func includes(dir, name string) bool {
	return dir == "." && name != ".." && !strings.HasPrefix(name, "../") || name == dir || strings.HasPrefix(name, dir+"/")
}

// seenFrom returns name relative to dir. Both must be below the same root.
func seenFrom(dir, name string) string {
	up := ""
	for !includes(dir, name) {
		dir, up = path.Dir(dir), up+"../"
	}
	rest := name
	if dir != "." {
		rest = strings.TrimPrefix(strings.TrimPrefix(name, dir), "/")
	}
	return path.Clean(up + rest)
}

// stat inspects a path, which need not have been loaded.
func (t *baseTree) stat(name string) (isDir, there bool) {
	if t.root == nil || !fs.ValidPath(name) {
		return false, false
	}
	info, err := fs.Stat(t.root, name)
	return err == nil && info.IsDir(), err == nil
}

// leadsOut reports whether a path leaves the root, directly or through a symlink.
func (t *baseTree) leadsOut(name string) bool {
	if t.root == nil {
		return false
	}
	_, err := followed(t.root, name)
	return errors.Is(err, errLeadsOut)
}
