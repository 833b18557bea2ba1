package kustomize

import (
	"errors"
	"io/fs"
	"path"
	"strings"
)

var errLeadsOut = errors.New("points outside its directory")

// maxLinks detects symlink loops, with the same limit as Linux (path_resolution(7)).
const maxLinks = 40

// followed resolves every symlink in a path, including those of parent directories, and fails if one leaves root.
func followed(root fs.FS, name string) (string, error) {
	at, rest := ".", strings.Split(name, "/")
	for links := 0; len(rest) > 0; {
		next := path.Join(at, rest[0])
		if !fs.ValidPath(next) {
			return "", errLeadsOut
		}
		info, err := fs.Lstat(root, next)
		if err != nil {
			return "", err
		}
		rest = rest[1:]
		if info.Mode().Type() != fs.ModeSymlink {
			at = next
			continue
		}
		to, err := fs.ReadLink(root, next)
		switch links++; {
		case err != nil:
			return "", err
		case path.IsAbs(to):
			return "", errLeadsOut
		case links > maxLinks:
			return "", errors.New("too many levels of symbolic links")
		}
		rest = append(strings.Split(to, "/"), rest...)
	}
	return at, nil
}
