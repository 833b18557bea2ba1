package border

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// grounds combines the topology's git work tree and the directories that the user allows into one file system, rooted at their common
// ancestor. Each is confined separately, so a file in one can refer to another by path, but not by symlink.
type grounds struct {
	top  string
	each []string // the work tree is first
}

func newGrounds(tree string, also []string) grounds {
	g := grounds{tree, []string{tree}}
	for _, dir := range also {
		real, err := realPath(dir)
		if err != nil {
			continue // a missing directory has nothing to read
		}
		g.each = append(g.each, real)
		for _, inside := within(g.top, real); !inside && filepath.Dir(g.top) != g.top; _, inside = within(g.top, real) {
			g.top = filepath.Dir(g.top)
		}
	}
	return g
}

// place returns the file system for reading a directory, and its path in it. The argument must have its symlinks resolved.
func (g grounds) place(real string) (fs.FS, string, error) {
	if _, _, err := g.find(real); err != nil {
		return nil, "", err
	}
	dir, _ := within(g.top, real)
	if len(g.each) == 1 {
		return enclosure{g.top, "."}, dir, nil
	}
	return g, dir, nil
}

// find returns the root that contains a path, and the path relative to it.
func (g grounds) find(name string) (enclosure, string, error) {
	for _, dir := range g.each {
		if below, inside := within(dir, name); inside {
			return enclosure{dir, "."}, below, nil
		}
	}
	return enclosure{}, "", Outside{g.each[0]}
}

func usedIn[T any](g grounds, name string, of func(enclosure, string) (T, error)) (T, error) {
	in, below, err := g.find(filepath.Join(g.top, filepath.FromSlash(name)))
	if err != nil {
		var none T
		return none, err
	}
	return of(in, below)
}

// Open implements fs.FS.
func (g grounds) Open(name string) (fs.File, error) { return usedIn(g, name, enclosure.Open) }

// Stat implements fs.StatFS.
func (g grounds) Stat(name string) (fs.FileInfo, error) { return usedIn(g, name, enclosure.Stat) }

// Sub returns a file system confined to dir.
func (g grounds) Sub(dir string) (fs.FS, error) { return usedIn(g, dir, enclosure.Sub) }

// ReadLink implements fs.ReadLinkFS.
func (g grounds) ReadLink(name string) (string, error) { return usedIn(g, name, enclosure.ReadLink) }

// Lstat implements fs.ReadLinkFS. It also accepts the ancestors of the roots, which are never symlinks.
func (g grounds) Lstat(name string) (fs.FileInfo, error) {
	real := filepath.Join(g.top, filepath.FromSlash(name))
	if slices.ContainsFunc(g.each, func(dir string) bool { _, above := within(real, dir); return above }) {
		return os.Lstat(real)
	}
	return usedIn(g, name, enclosure.Lstat)
}
