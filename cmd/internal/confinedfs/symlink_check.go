package confinedfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// CheckSymlinks returns an error if the path to file includes a symlink from a git work tree to a target outside both that tree and
// allowedDirs. The link's author could otherwise leak the first lines of any local file through a parse error. Symlinks outside any work
// tree are trusted.
func CheckSymlinks(file string, allowedDirs []string) error {
	if link, tree := findEscapingSymlink(file, allowedDirs); link != "" {
		return fmt.Errorf("%s is accessed through symlink %s, which %w", file, link, OutsideWorkTreeError{tree})
	}
	return nil
}

// findEscapingSymlink returns the first symlink on the path that escapes its git work tree, and that tree, or "" if there is none. It
// resolves symlinks one at a time, because each may be in a different tree.
//
// The resolver in kustomize/base_symlinks.go cannot be reused: it rejects all absolute symlinks, which are valid here if they stay in the
// work tree.
func findEscapingSymlink(file string, allowedDirs []string) (link, tree string) {
	if !filepath.IsAbs(file) {
		cwd, err := resolveAbsPath(".")
		if err != nil {
			return "", ""
		}
		file = cwd + string(filepath.Separator) + file // not cleaned: .. depends on the preceding symlinks
	}
	current, rest := filesystemRootOf(file), splitPathElements(file)
	const maxSymlinks = 255 // more indicates a loop
	for links := 0; len(rest) > 0 && links < maxSymlinks; {
		next := filepath.Join(current, rest[0])
		rest = rest[1:]
		info, err := os.Lstat(next)
		if err != nil {
			return "", "" // reading the file reports the error
		}
		if info.Mode().Type() != fs.ModeSymlink {
			current = next
			continue
		}
		links++
		if tree := findGitWorkTree(current); tree != "" && escapesWorkTree(next, tree, allowedDirs) {
			return next, tree
		}
		to, err := os.Readlink(next)
		if err != nil {
			return "", ""
		}
		if filepath.IsAbs(to) {
			current = filesystemRootOf(to)
		}
		rest = append(splitPathElements(to), rest...)
	}
	return "", ""
}

func filesystemRootOf(name string) string {
	return filepath.VolumeName(name) + string(filepath.Separator)
}

// splitPathElements splits a path. The first element is empty if the path is absolute.
func splitPathElements(name string) []string {
	return strings.Split(filepath.ToSlash(strings.TrimPrefix(name, filepath.VolumeName(name))), "/")
}

// escapesWorkTree reports whether a symlink's target is outside both its work tree and allowedDirs.
func escapesWorkTree(link, tree string, allowedDirs []string) bool {
	resolved, err := resolveAbsPath(link)
	if err != nil {
		return !errors.Is(missingDirError(tree, link), fs.ErrNotExist)
	}
	_, _, err = newMultiRootFS(tree, allowedDirs).fsForDir(resolved)
	return err != nil
}
