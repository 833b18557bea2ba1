package confinedfs

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// multiRootFS combines the topology's git work tree and the directories that the user allows into one file system, rooted at their common
// ancestor. Each is confined separately, so a file in one can refer to another by path, but not by symlink.
type multiRootFS struct {
	commonAncestor string
	roots          []string // the work tree is first
}

func newMultiRootFS(tree string, allowedDirs []string) multiRootFS {
	g := multiRootFS{tree, []string{tree}}
	for _, dir := range allowedDirs {
		resolved, err := resolveAbsPath(dir)
		if err != nil {
			continue // a missing directory has nothing to read
		}
		g.roots = append(g.roots, resolved)
		for _, inside := relativeWithin(g.commonAncestor, resolved); !inside && filepath.Dir(g.commonAncestor) != g.commonAncestor; _,
			inside = relativeWithin(g.commonAncestor, resolved) {
			g.commonAncestor = filepath.Dir(g.commonAncestor)
		}
	}
	return g
}

// fsForDir returns the file system for reading a directory, and its path in it. The argument must have its symlinks resolved.
func (g multiRootFS) fsForDir(resolved string) (fs.FS, string, error) {
	if _, _, err := g.findContainingRoot(resolved); err != nil {
		return nil, "", err
	}
	dir, _ := relativeWithin(g.commonAncestor, resolved)
	if len(g.roots) == 1 {
		return rootedFS{g.commonAncestor, "."}, dir, nil
	}
	return g, dir, nil
}

// findContainingRoot returns the root that contains a path, and the path relative to it.
func (g multiRootFS) findContainingRoot(name string) (rootedFS, string, error) {
	for _, dir := range g.roots {
		if rel, inside := relativeWithin(dir, name); inside {
			return rootedFS{dir, "."}, rel, nil
		}
	}
	return rootedFS{}, "", OutsideWorkTreeError{g.roots[0]}
}

func withContainingRoot[T any](g multiRootFS, name string, fn func(rootedFS, string) (T, error)) (T, error) {
	root, rel, err := g.findContainingRoot(filepath.Join(g.commonAncestor, filepath.FromSlash(name)))
	if err != nil {
		var none T
		return none, err
	}
	return fn(root, rel)
}

// Open implements fs.FS.
func (g multiRootFS) Open(name string) (fs.File, error) {
	return withContainingRoot(g, name, rootedFS.Open)
}

// Stat implements fs.StatFS.
func (g multiRootFS) Stat(name string) (fs.FileInfo, error) {
	return withContainingRoot(g, name, rootedFS.Stat)
}

// Sub returns a file system confined to dir.
func (g multiRootFS) Sub(dir string) (fs.FS, error) { return withContainingRoot(g, dir, rootedFS.Sub) }

// ReadLink implements fs.ReadLinkFS.
func (g multiRootFS) ReadLink(name string) (string, error) {
	return withContainingRoot(g, name, rootedFS.ReadLink)
}

// Lstat implements fs.ReadLinkFS. It also accepts the ancestors of the roots, which are never symlinks.
func (g multiRootFS) Lstat(name string) (fs.FileInfo, error) {
	resolved := filepath.Join(g.commonAncestor, filepath.FromSlash(name))
	if slices.ContainsFunc(g.roots, func(dir string) bool { _, isAncestor := relativeWithin(resolved, dir); return isAncestor }) {
		return os.Lstat(resolved)
	}
	return withContainingRoot(g, name, rootedFS.Lstat)
}
