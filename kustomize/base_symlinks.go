package kustomize

import (
	"errors"
	"io/fs"
	"path"
	"strings"
)

var errSymlinkEscapes = errors.New("points outside its directory")

// maxSymlinkHops detects symlink loops, with the same limit as Linux (path_resolution(7)).
const maxSymlinkHops = 40

// evalSymlinks resolves every symlink in a path, including those of parent directories, and fails if one leaves root.
func evalSymlinks(root fs.FS, name string) (string, error) {
	current, rest := ".", strings.Split(name, "/")
	for links := 0; len(rest) > 0; {
		next := path.Join(current, rest[0])
		if !fs.ValidPath(next) {
			return "", errSymlinkEscapes
		}
		info, err := fs.Lstat(root, next)
		if err != nil {
			return "", err
		}
		rest = rest[1:]
		if info.Mode().Type() != fs.ModeSymlink {
			current = next
			continue
		}
		target, err := fs.ReadLink(root, next)
		switch links++; {
		case err != nil:
			return "", err
		case path.IsAbs(target):
			return "", errSymlinkEscapes
		case links > maxSymlinkHops:
			return "", errors.New("too many levels of symbolic links")
		}
		rest = append(strings.Split(target, "/"), rest...)
	}
	return current, nil
}
