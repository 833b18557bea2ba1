package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/atomicfile"
)

// replaceFileIfUnchanged atomically replaces the content of a file, and fails if the content is no longer before. It follows symlinks,
// and preserves the mode and, if permitted, the owner.
func replaceFileIfUnchanged(path string, before, after []byte) error {
	target, err := filepath.EvalSymlinks(path)
	if err != nil {
		return fmt.Errorf("cannot resolve the path %s: %w", path, err)
	}
	info, err := os.Stat(target)
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	pending, err := atomicfile.Prepare(target, after, func(f *os.File) error {
		preserveFileOwner(f, info)
		return f.Chmod(info.Mode().Perm())
	})
	if err != nil {
		return fmt.Errorf("cannot write %s (the file was not changed): %w", path, err)
	}
	defer pending.Discard() // a no-op after Replace
	current, err := os.ReadFile(target)
	switch {
	case err != nil:
		return fmt.Errorf("cannot re-read %s (the file was not changed): %w", path, err)
	case !bytes.Equal(current, before):
		return failure.InvalidInput(fmt.Errorf("%s was modified after quorate read it. Review the file, then re-run the command", path))
	}
	if err := pending.Replace(target); err != nil {
		return fmt.Errorf("cannot write %s (the file was not changed): %w", path, err)
	}
	return atomicfile.SyncDir(filepath.Dir(target))
}

// createFileAtomically creates a file with mode 0644, less the umask, and never overwrites one.
func createFileAtomically(path string, data []byte) error {
	return createFileWithMode(path, data, 0o644)
}

// createFileWithMode is createFileAtomically with a given mode.
func createFileWithMode(path string, data []byte, mode fs.FileMode) error {
	pending, err := atomicfile.PrepareWithMode(path, data, mode)
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	err = pending.Create(path)
	if errors.Is(err, fs.ErrExist) {
		return fileExistsError(path)
	}
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	return atomicfile.SyncDir(filepath.Dir(path))
}

func fileExistsError(path string) error {
	return failure.InvalidInput(fmt.Errorf("%s already exists and will not be overwritten. Move the file, or choose another path with "+
		"--output-file", path))
}
