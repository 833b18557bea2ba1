package kustomize

import (
	"errors"
	"io/fs"
	"path"
	"strings"
)

// errLeadsOut is the error for a link that leads out of its file system.
var errLeadsOut = errors.New("points outside its directory")

// maxLinks is how many links may be on the way to a file; if there are more, they form a loop. Linux has the same limit
// (path_resolution(7)).
const maxLinks = 40

// followed returns the path to which a path leads, without any links in it. It follows every link, including those of
// directories on the way: where a link leads is only known after the links before it were followed.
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
