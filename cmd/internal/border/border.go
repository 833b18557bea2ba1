// Package confinedfs confines reads of the files that a topology refers to. Start with [TopologyDirFS] and [ReferencedDirFS].
//
// A topology and its files may come from an unreviewed pull request, whose author sees the build output. They are therefore read through
// os.Root, so that no symlink can escape. The boundary is the git work tree that contains the topology or, without one, each directory
// that is referenced by path.
package border

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// workTree returns the git work tree that contains dir, or "" if there is none. dir must have its symlinks resolved. The .git entry may
// be a directory, or a file in a submodule or linked work tree.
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

// within returns name relative to dir, slash-separated, and whether it is inside dir. Both must have their symlinks resolved.
func within(dir, name string) (string, bool) {
	below, err := filepath.Rel(dir, name)
	return filepath.ToSlash(below), err == nil && filepath.IsLocal(below)
}

// realPath returns an absolute path with all symlinks resolved.
func realPath(name string) (string, error) {
	real, err := filepath.EvalSymlinks(name)
	if err != nil {
		return "", err
	}
	return filepath.Abs(real)
}

// Outside reports a path outside the git work tree that contains the topology.
type Outside struct{ Tree string }

// Error implements error.
func (e Outside) Error() string { return "resolves to a path outside the git work tree " + e.Tree }

// borderOf returns the git work tree that contains the topology, or "" if there is none. For a piped topology, it uses the working
// directory.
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

// isPiped reports whether a file is a pipe or was opened by the shell. /dev/stdin and /dev/fd/3 can be regular files.
func isPiped(file, home string) bool {
	info, err := os.Stat(file)
	opened := func(dir string) bool { return strings.HasPrefix(home+"/", dir) }
	return err == nil && !info.Mode().IsRegular() || opened("/dev/") || opened("/proc/")
}

// Beside returns a file system confined to the topology's directory. It fails if that directory is outside the work tree, as /dev is for
// a piped topology.
func Beside(file string) (fs.FS, error) {
	beside := filepath.Dir(file)
	if tree, err := borderOf(file); err == nil && tree != "" {
		if real, err := realPath(beside); err == nil && workTree(real) == "" {
			return nil, Outside{tree}
		}
	}
	return enclosure{beside, "."}, nil
}

// Ground returns a confined file system for a directory that the topology refers to, and the directory's path in it. It resolves symlinks
// first, so that a path such as ../../base has the same meaning as in kustomize. allowedDirs are also readable.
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
		home, _ := realPath(beside) // already resolved by topologyWorkTree
		plain, _ := filepath.Rel(beside, named)
		return nil, "", unfound(tree, filepath.Join(home, plain))
	}
	return newGrounds(tree, also).place(real)
}

// unfound explains why a directory cannot be resolved, without revealing whether a path outside the work tree exists.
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
