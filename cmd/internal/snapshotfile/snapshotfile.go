// Package snapshotfile checks the integrity of database snapshots, in constant memory. Start with [Check] for a file, and [Verifier] for
// a stream.
package snapshotfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/profiles"
)

// Info identifies the content of a snapshot file.
type Info struct {
	Size   int64
	Digest string // "sha256:<hex>" of the whole snapshot, unpacked
}

const hintPassSnapshot = "pass the path of a file that `quorate backup create` or the database's own snapshot command wrote"

// Options relax Check.
type Options struct {
	// AllowRawCopy accepts a copy of a member's database file, which has no checksum.
	AllowRawCopy bool

	maxUnpackedSize int64 // overrides the constant in tests
}

// Check reads a whole snapshot, which may be the only one in a gzip, zip or tar file, and verifies its checksum. A file that cannot be
// restored is invalid input.
func Check(ctx context.Context, path string, p profiles.Profile, o Options) (File, error) {
	if err := RequireSupport(p); err != nil {
		return File{}, err
	}
	file, err := openRegularFile(path)
	if err != nil {
		return File{}, err
	}
	defer func() { _ = file.Close() }()
	c, err := readCandidate(File{Path: path}, cancellableReader{ctx.Err, file}, p) // a database's own format may start like an archive
	outer := c.damage.wrapper
	if err != nil {
		err = unreadableError(path, err)
	} else if slices.Contains([]string{formatGzip, formatZip, formatTar}, outer.name) {
		c, err = selectEntry(ctx, c, p, cmp.Or(o.maxUnpackedSize, maxUnpackedSize))
	}
	switch {
	case ctx.Err() != nil:
		return File{}, context.Cause(ctx)
	case err != nil:
		return File{}, err
	case c.damage.Damage == "", c.damage.Damage == NoChecksum && o.AllowRawCopy:
		return c.File, nil
	}
	return File{}, c.explainDamage(outer)
}

// explainDamage also names the archive, if the candidate is in one.
func (c candidate) explainDamage(archive wrapper) error {
	if c.position == 0 {
		return invalidFileError(c.Path, c.damage, c.damage.hint())
	}
	inner, hint := "content", c.damage.hint()
	if c.Entry != "" {
		inner = fmt.Sprintf("entry %.200q", c.Entry)
	}
	if c.damage.Damage == Wrapped {
		hint = "keep this file. Unpack it with `" + archive.command + "`, and then the result with `" +
			strings.ReplaceAll(c.damage.wrapper.command, "snapshot.db", "unpacked.db") + "`"
	}
	return invalidFileError(c.Path, fmt.Errorf("is %s, and its %s %w", archive.name, inner, c.damage), hint)
}

// openRegularFile checks the file type first, because opening a named pipe blocks until it has a writer.
func openRegularFile(path string) (*os.File, error) {
	stat, err := os.Stat(path)
	switch {
	case path == "-", err == nil && !stat.IsDir() && !stat.Mode().IsRegular():
		return nil, invalidFileError(path, errNotRegular, "save the snapshot to a file, and pass the path of that file")
	case errors.Is(err, fs.ErrNotExist):
		return nil, invalidFileError(path, errMissing, hintPassSnapshot)
	case err != nil:
		return nil, unreadableError(path, err)
	case stat.IsDir():
		return nil, invalidFileError(path, errDirectory, hintPassSnapshot)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, unreadableError(path, err)
	}
	return file, nil
}

var (
	errMissing    = errors.New("does not exist")
	errDirectory  = errors.New("is a directory")
	errNotRegular = errors.New("is a pipe or a device, but the snapshot must be read more than once")
)

func invalidFileError(path string, problem error, hint string) error {
	return failure.WithHint(failure.InvalidInput(fmt.Errorf("snapshot file %q %w", path, problem)), hint)
}

func unreadableError(path string, err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		err = failed.Err // the message already has the path
	}
	return invalidFileError(path, fmt.Errorf("cannot be read: %w", err), "check the file's path and permissions, then re-run the command")
}

// cancellableReader fails once cancelled returns an error.
type cancellableReader struct {
	cancelled func() error
	from      io.Reader
}

func (r cancellableReader) Read(p []byte) (int, error) {
	if err := r.cancelled(); err != nil {
		return 0, err
	}
	return r.from.Read(p)
}
