package session

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"quorate.dev/quorate/cmd/internal/confinedfs"
	"quorate.dev/quorate/cmd/internal/failure"
)

// ReadFile reads a file and returns user-facing errors. The file may be a pipe or a terminal, so cancelling ctx aborts the read. A
// symlink may leave its git work tree only for one of allowedDirs.
func ReadFile(ctx context.Context, path string, allowedDirs ...string) ([]byte, error) {
	if err := rejectEscapingSymlink(path, allowedDirs); err != nil {
		return nil, err
	}
	info, err := os.Stat(path)
	switch {
	case path == "":
		return nil, failure.WithHint(failure.InvalidInput(errors.New("the topology file name is empty")),
			"specify the topology file with -f")
	case errors.Is(err, fs.ErrNotExist):
		return nil, failure.WithHint(failure.InvalidInput(fmt.Errorf("%s does not exist", path)),
			"specify the topology file with -f, or create one with `quorate init`")
	case err != nil:
		return nil, failure.InvalidInput(fmt.Errorf("cannot read %s: %w", path, err))
	case info.IsDir():
		return nil, failure.WithHint(failure.InvalidInput(fmt.Errorf("%s is a directory", path)),
			"pass the topology file to -f, not its directory")
	case info.Mode().IsRegular():
		return readWithSizeLimit(path)
	}
	type content struct {
		data []byte
		err  error
	}
	read := make(chan content, 1)
	go func() {
		data, err := readWithSizeLimit(path)
		read <- content{data, err}
	}()
	select {
	case c := <-read:
		return c.data, c.err
	case <-ctx.Done():
		return nil, fmt.Errorf("cannot read %s: %w", path, context.Cause(ctx))
	}
}

// rejectEscapingSymlink rejects a file that is reached through a symlink that leaves a git work tree.
func rejectEscapingSymlink(file string, allowedDirs []string) error {
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
		return nil // a pipe, such as /dev/stdin
	}
	if err := confinedfs.CheckSymlinks(file, allowedDirs); err != nil {
		return failure.WithHint(failure.InvalidInput(err),
			"specify the file's real path instead of the symlink. To keep using the symlink, pass its target directory to --also-read")
	}
	return nil
}

// CheckOutputDir rejects a directory that is reached through a symlink that leaves a git work tree.
func CheckOutputDir(dir string) error {
	if err := confinedfs.CheckSymlinks(dir, nil); err != nil {
		return failure.WithHint(failure.InvalidInput(err), "specify the directory's real path instead of the symlink")
	}
	return nil
}

// readWithSizeLimit keeps a device file, whose size is 0, from exhausting memory. Parsing has its own, smaller limit.
func readWithSizeLimit(path string) ([]byte, error) {
	const limit = 16 << 20
	f, err := os.Open(path)
	if err != nil {
		return nil, failure.InvalidInput(fmt.Errorf("cannot read %s: %w", path, err))
	}
	defer func() { _ = f.Close() }()
	data, err := io.ReadAll(io.LimitReader(f, limit+1))
	switch {
	case err != nil:
		return nil, failure.InvalidInput(fmt.Errorf("cannot read %s: %w", path, err))
	case len(data) > limit:
		return nil, failure.InvalidInput(fmt.Errorf("%s exceeds the maximum topology size of %d bytes", path, limit))
	}
	return data, nil
}
