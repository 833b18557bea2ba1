package border

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Linked returns an error if the path to file includes a symlink from a git work tree to a target outside both that tree and allowedDirs.
// The link's author could otherwise leak the first lines of any local file through a parse error. Symlinks outside any work tree are
// trusted.
func Linked(file string, also []string) error {
	if link, tree := linkOut(file, also); link != "" {
		return fmt.Errorf("%s is accessed through symlink %s, which %w", file, link, Outside{tree})
	}
	return nil
}

// linkOut returns the first symlink on the path that escapes its git work tree, and that tree, or "" if there is none. It resolves
// symlinks one at a time, because each may be in a different tree.
//
// The resolver in kustomize/base_symlinks.go cannot be reused: it rejects all absolute symlinks, which are valid here if they stay in the
// work tree.
func linkOut(file string, also []string) (link, tree string) {
	if !filepath.IsAbs(file) {
		here, err := realPath(".")
		if err != nil {
			return "", ""
		}
		file = here + string(filepath.Separator) + file // not cleaned: .. depends on the preceding symlinks
	}
	at, rest := topOf(file), partsOf(file)
	const most = 255 // more indicates a loop
	for links := 0; len(rest) > 0 && links < most; {
		next := filepath.Join(at, rest[0])
		rest = rest[1:]
		info, err := os.Lstat(next)
		if err != nil {
			return "", "" // reading the file reports the error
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

func topOf(name string) string { return filepath.VolumeName(name) + string(filepath.Separator) }

// partsOf splits a path. The first element is empty if the path is absolute.
func partsOf(name string) []string {
	return strings.Split(filepath.ToSlash(strings.TrimPrefix(name, filepath.VolumeName(name))), "/")
}

// leavesBy reports whether a symlink's target is outside both its work tree and allowedDirs.
func leavesBy(link, tree string, also []string) bool {
	real, err := realPath(link)
	if err != nil {
		return !errors.Is(unfound(tree, link), fs.ErrNotExist)
	}
	_, _, err = newGrounds(tree, also).place(real)
	return err != nil
}
