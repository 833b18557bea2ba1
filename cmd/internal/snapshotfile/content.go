package snapshotfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"
)

// File is a local file that Check has accepted.
type File struct {
	Path string
	// Entry and EntryModified are the snapshot's name and time in a zip or tar archive.
	Entry         string
	EntryModified time.Time
	// Info describes what CopyTo writes.
	Info

	position int    // among the files in the archive, from 1; 0 if it is not in one
	checksum string // appended to a raw copy, which makes it a snapshot
}

// Warnings returns what a user must know before relying on the file.
func (f File) Warnings() []string {
	if f.checksum == "" {
		return nil
	}
	return []string{"the file is a raw copy of a member's database, so it may lack the latest acknowledged writes: those that were only " +
		"in the write-ahead log, or had not reached that member. It has no checksum, so damaged values may go undetected"}
}

// CopyTo writes the snapshot from an offset. The receiver must compare the digest, because the file may have changed since Check.
func (f File) CopyTo(ctx context.Context, to io.Writer, offset int64) error {
	rest := &skippingWriter{to, offset}
	copyData := f.copyEntry
	if f.position == 0 {
		copyData = f.copyPlain
	}
	err := copyData(ctx, rest)
	if err == nil && f.checksum != "" {
		_, err = io.WriteString(rest, f.checksum)
	}
	if err != nil {
		return fmt.Errorf("cannot read the snapshot: %w. Check the file, then re-run the command", err)
	}
	return nil
}

func (f File) dataSize() int64 { return f.Size - int64(len(f.checksum)) }

func (f File) copyPlain(ctx context.Context, to *skippingWriter) error {
	file, err := os.Open(f.Path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	start := min(to.skip, f.dataSize())
	to.skip -= start
	return copyExactly(to, cancellableReader{ctx.Err, io.NewSectionReader(file, start, f.Size)}, f.dataSize()-start)
}

func (f File) copyEntry(ctx context.Context, to *skippingWriter) error {
	position := 0
	walker := archiveWalker{cancelled: ctx.Err, remaining: maxUnpackedSize, visit: func(_ string, content io.Reader) error {
		if position++; position == f.position {
			return cmp.Or(copyExactly(to, content, f.dataSize()), fs.SkipAll)
		}
		_, err := io.Copy(&skippingWriter{to.to, maxUnpackedSize}, content)
		return err
	}}
	if err := walker.walkFile(f.Path); !errors.Is(err, fs.SkipAll) {
		return cmp.Or(err, errChanged)
	}
	return nil
}

var errChanged = errors.New("the file has changed since it was checked")

func copyExactly(to io.Writer, from io.Reader, size int64) error {
	_, err := io.CopyN(to, from, size)
	if errors.Is(err, io.EOF) {
		return errChanged
	}
	return err
}

// skippingWriter drops the first bytes. Meanwhile it makes empty writes, so that the receiver does not consider the transfer stalled.
type skippingWriter struct {
	to   io.Writer
	skip int64
}

func (w *skippingWriter) Write(p []byte) (int, error) {
	skipped := min(w.skip, int64(len(p)))
	w.skip -= skipped
	_, err := w.to.Write(p[skipped:])
	return len(p), err
}
