package border

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Linked returns an error if a file or a directory is reached by a link that leads out of a git work tree, and to none of
// the directories in also. Whoever may change that link could have any file of this machine read, and its first lines shown
// as what is wrong with it. Links that lie in no work tree are nobody's proposal.
func Linked(file string, also []string) error {
	if link, tree := linkOut(file, also); link != "" {
		return fmt.Errorf("%s is accessed through symlink %s, which %w", file, link, Outside{tree})
	}
	return nil
}

// linkOut returns the first link on the way to a file that leads out of the git work tree around it, with that tree; empty:
// there is none. Links are followed one after the other, since each may lie in another place.
//
// kustomize/links.go follows links, too, but in a file system that no link may leave: it refuses every absolute one. On a
// disk an absolute link is as good as any, as long as it stays in its work tree. So neither can do the other's work.
func linkOut(file string, also []string) (link, tree string) {
	if !filepath.IsAbs(file) {
		here, err := realPath(".")
		if err != nil {
			return "", ""
		}
		file = here + string(filepath.Separator) + file // not cleaned: what .. means depends on the links before it
	}
	at, rest := topOf(file), partsOf(file)
	const most = 255 // links: after so many they lead in a circle
	for links := 0; len(rest) > 0 && links < most; {
		next := filepath.Join(at, rest[0])
		rest = rest[1:]
		info, err := os.Lstat(next)
		if err != nil {
			return "", "" // reading the file says what is wrong
		}
		if info.Mode().Type() != fs.ModeSymlink {
			at = next
			continue
		}
		links++
		if tree := workTree(at); tree != "" && leavesBy(next, tree, also) {
			return next, tree
		}
		to, err := os.Readlink(next)
		if err != nil {
			return "", ""
		}
		if filepath.IsAbs(to) {
			at = topOf(to)
		}
		rest = append(partsOf(to), rest...)
	}
	return "", ""
}

// topOf returns the root of the disk with which an absolute path begins.
func topOf(name string) string { return filepath.VolumeName(name) + string(filepath.Separator) }

// partsOf returns the names on a path; the first one is empty if the path is absolute.
func partsOf(name string) []string {
	return strings.Split(filepath.ToSlash(strings.TrimPrefix(name, filepath.VolumeName(name))), "/")
}

// leavesBy tells whether a link leads out of the work tree that it lies in, and to none of the other directories that may be read.
func leavesBy(link, tree string, also []string) bool {
	real, err := realPath(link)
	if err != nil {
		return !errors.Is(unfound(tree, link), fs.ErrNotExist)
	}
	_, _, err = newGrounds(tree, also).place(real)
	return err != nil
}
