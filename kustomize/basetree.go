package kustomize

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// maxBaseBytes limits the size of a user's base, including everything that it builds on, so that a directory named by mistake
// is noticed early.
const maxBaseBytes = 16 << 20

// RenderedList is the file in which package tree lists what it wrote. A directory with such a file is output of quorate, and
// not part of a base around it.
const RenderedList = ".quorate-rendered"

// baseTree has the files of a user's base: those in spec.base itself, and those of each kustomize directory elsewhere that it
// builds on. All paths are below root.
type baseTree struct {
	root   fs.FS
	dir    string // spec.base
	files  map[string][]byte
	odd    map[string]string // what cannot be read as a file, with the reason
	loaded []string          // the directories that were read, each with everything below it
	size   int64
	// largest is the largest file so far: if there is too much, that is probably the one that should not be there.
	largest     string
	largestSize int64
}

func newBaseTree(root fs.FS, dir string) *baseTree {
	return &baseTree{root: root, dir: dir, files: map[string][]byte{}, odd: map[string]string{}}
}

// load reads a directory with everything below it, unless that was done before. It reads through a file system of that
// directory alone (fs.Sub): so an implementation for disks can make sure that nothing outside is read.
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

// unreadable is the message about something that exists but cannot be read.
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

// read reads one file of a directory that is being loaded. What is not a regular file is recorded: it only matters if something names it.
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

// follow returns the file that a link leads to. As in kustomize, that must be in the directory that a kustomization names, or below.
func (t *baseTree) follow(files fs.FS, link, name string) (string, fs.FileInfo, error) {
	to, err := fs.ReadLink(files, link)
	if err != nil {
		return "", nil, fmt.Errorf("is a symlink that cannot be read: %w", err)
	}
	target, err := followed(files, link)
	if errors.Is(err, errLeadsOut) { // it may come back, as ../base/x does in base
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

// name returns the name of a file for messages: its path relative to spec.base.
func (t *baseTree) name(file string) string { return seenFrom(t.dir, file) }

// rooted returns all files by their paths below the closest directory that contains them all, and the place of spec.base in it.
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

// includes reports whether a path is a directory or something below it.
func includes(dir, name string) bool {
	return dir == "." && name != ".." && !strings.HasPrefix(name, "../") || name == dir || strings.HasPrefix(name, dir+"/")
}

// seenFrom returns a path relative to a directory. Both must be below the same root.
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

// stat says what is at a path, which need not have been read.
func (t *baseTree) stat(name string) (isDir, there bool) {
	if t.root == nil || !fs.ValidPath(name) {
		return false, false
	}
	info, err := fs.Stat(t.root, name)
	return err == nil && info.IsDir(), err == nil
}

// leadsOut reports whether a path leads to somewhere that must not be read, directly or through a link.
func (t *baseTree) leadsOut(name string) bool {
	if t.root == nil {
		return false
	}
	_, err := followed(t.root, name)
	return errors.Is(err, errLeadsOut)
}
