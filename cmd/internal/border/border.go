// Package border keeps what a topology names within a border.
//
// A topology and the files that it names may be a proposal that nobody has approved yet, and what is built from them is
// shown to whoever proposed it. So they are read within a border that the operating system enforces (os.Root): a link
// cannot lead out of it, however it is written. The border is the git work tree that contains the topology. Without one it
// is each directory that a file names by a path.
package border

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// workTree returns the git work tree that contains a directory, which must be named without links; empty: there is none. A
// work tree has .git at its top: a directory, or a file if it is a submodule or one of several work trees.
func workTree(dir string) string {
	for {
		if _, err := os.Lstat(filepath.Join(dir, ".git")); err == nil {
			return dir
		}
		above := filepath.Dir(dir)
		if above == dir {
			return ""
		}
		dir = above
	}
}

// within returns a path relative to a directory, slash-separated, and whether it stays inside. Both must be named without links.
func within(dir, name string) (string, bool) {
	below, err := filepath.Rel(dir, name)
	return filepath.ToSlash(below), err == nil && filepath.IsLocal(below)
}

// realPath returns an absolute path without links.
func realPath(name string) (string, error) {
	real, err := filepath.EvalSymlinks(name)
	if err != nil {
		return "", err
	}
	return filepath.Abs(real)
}

// Outside says that something lies outside of the git work tree that contains the topology.
type Outside struct{ Tree string }

// Error tells which work tree it is.
func (e Outside) Error() string { return "resolves to a path outside the git work tree " + e.Tree }

// borderOf returns the git work tree that contains the topology; empty: there is none. A topology that comes through a pipe
// lies nowhere, so the working directory counts.
func borderOf(file string) (tree string, err error) {
	home, err := realPath(filepath.Dir(file))
	if err != nil {
		return "", err
	}
	if tree := workTree(home); tree != "" || !isPiped(file, home) {
		return tree, nil
	}
	here, err := realPath(".")
	return workTree(here), err
}

// isPiped tells whether a file is a pipe, or something that a shell has opened: /dev/stdin and /dev/fd/3 may be regular files.
func isPiped(file, home string) bool {
	info, err := os.Stat(file)
	opened := func(dir string) bool { return strings.HasPrefix(home+"/", dir) }
	return err == nil && !info.Mode().IsRegular() || opened("/dev/") || opened("/proc/")
}

// Beside returns the directory of a topology, out of which nothing leads. It is an error if that directory lies outside of
// the border, as /dev does if the topology comes through a pipe.
func Beside(file string) (fs.FS, error) {
	beside := filepath.Dir(file)
	if tree, err := borderOf(file); err == nil && tree != "" {
		if real, err := realPath(beside); err == nil && workTree(real) == "" {
			return nil, Outside{tree}
		}
	}
	return enclosure{beside, "."}, nil
}

// Ground returns the file system in which a directory that a topology file names may be read, and the directory's place
// there. Links are followed first, so that a path such as ../../base means what it means to kustomize. The directories in
// also may be read as well.
func Ground(file, named string, also []string) (fs.FS, string, error) {
	tree, err := borderOf(file)
	if err != nil {
		return nil, "", err
	}
	real, err := realPath(named)
	if tree == "" {
		if err != nil {
			return nil, "", err
		}
		disk := filepath.VolumeName(real) + string(filepath.Separator)
		dir, _ := within(disk, real)
		return openGround{disk}, dir, nil
	}
	if err != nil {
		beside := filepath.Dir(file)
		home, _ := realPath(beside) // borderOf has found it
		plain, _ := filepath.Rel(beside, named)
		return nil, "", unfound(tree, filepath.Join(home, plain))
	}
	return newGrounds(tree, also).place(real)
}

// unfound returns why a directory cannot be found from a work tree. If it is outside, the error does not tell whether it exists.
func unfound(tree, named string) error {
	dir, inside := within(tree, named)
	if !inside {
		return Outside{tree}
	}
	_, err := enclosure{tree, "."}.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return err
	}
	return Outside{tree}
}
