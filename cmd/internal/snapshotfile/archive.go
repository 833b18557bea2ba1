package snapshotfile

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"time"
)

// The limits of an archive. A file that is not in one may have any size.
const (
	maxUnpackedSize = 16 << 30
	maxEntries      = 1000
	// maxNesting allows a compressed snapshot in a compressed tar archive.
	maxNesting = 3
	// maxZipDirectory limits the part of a zip file that is held in memory.
	maxZipDirectory = 1 << 20
)

var (
	errTooLarge       = fmt.Errorf("it unpacks to more than the limit of %d GiB", maxUnpackedSize>>30)
	errTooManyEntries = fmt.Errorf("it has more than the limit of %d entries", maxEntries)
	errTrailingData   = errors.New("it is followed by other data")
	errZipEncrypted   = errors.New("it is protected by a password")
)

// archiveWalker streams the regular files in a gzip, zip or tar file. It writes nothing to disk, so their names are only text.
type archiveWalker struct {
	visit func(name string, content io.Reader) error
	// cancelled returns an error once the walk must stop.
	cancelled func() error
	// remaining is how many more bytes may be unpacked.
	remaining int64
	entries   int
	modified  time.Time // of the current entry
}

func (w *archiveWalker) walkFile(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	head := make([]byte, headSize)
	if n, _ := file.ReadAt(head, 0); wrapperOf(head[:n]).name == formatZip {
		return w.walkZip(file)
	}
	return w.walkStream("", file, 0)
}

func (w *archiveWalker) walkStream(name string, from io.Reader, depth int) error {
	buffered := bufio.NewReaderSize(cancellableReader{w.cancelled, from}, 64<<10)
	head, err := buffered.Peek(headSize)
	switch format := wrapperOf(head).name; {
	case err != nil && !errors.Is(err, io.EOF):
		return err
	case format == formatGzip && depth < maxNesting:
		unzipped, err := gzip.NewReader(buffered)
		if err != nil {
			return err
		}
		return w.walkStream(name, &gzipMembers{Reader: unzipped, from: buffered}, depth+1)
	case format == formatTar && depth < maxNesting:
		return w.walkTar(buffered, depth+1)
	}
	return w.visit(name, budgetReader{buffered, &w.remaining})
}

// gzipMembers reads concatenated gzip members. Like gzip, it accepts the zeros with which BSD tar pads its output.
type gzipMembers struct {
	*gzip.Reader
	from *bufio.Reader
}

func (g *gzipMembers) Read(p []byte) (int, error) {
	g.Multistream(false)
	n, err := g.Reader.Read(p)
	if !errors.Is(err, io.EOF) {
		return n, err
	}
	if next, _ := g.from.Peek(1); len(next) > 0 && next[0] != 0 {
		return n, g.Reset(g.from)
	}
	return n, cmp.Or(skipPadding(g.from), io.EOF)
}

// skipPadding reads to the end, which makes gzip verify its CRC. Any data but zeros could be another snapshot.
func skipPadding(from io.Reader) error {
	const maxPadding = 4 << 20
	rest, err := io.ReadAll(io.LimitReader(from, maxPadding))
	if err == nil && (len(rest) == maxPadding || len(bytes.Trim(rest, "\x00")) > 0) {
		return errTrailingData
	}
	return err
}

func (w *archiveWalker) walkTar(from io.Reader, depth int) error {
	counter := &io.LimitedReader{R: from, N: math.MaxInt64}
	for archive := tar.NewReader(counter); ; {
		before := counter.N
		header, err := archive.Next()
		if errors.Is(err, io.EOF) && before-counter.N < headSize { // without an end-of-archive block, a later snapshot may be missing
			return io.ErrUnexpectedEOF
		} else if errors.Is(err, io.EOF) {
			return skipPadding(from)
		}
		if err == nil {
			err = w.admitEntry(header.Size)
		}
		if err == nil && (header.Size > 0 || header.Typeflag == tar.TypeReg) {
			w.modified = header.ModTime
			err = w.walkStream(header.Name, archive, depth)
		}
		if err != nil {
			return err
		}
	}
}

func (w *archiveWalker) walkZip(file *os.File) error {
	info, err := file.Stat()
	if err != nil {
		return err
	}
	source := &limitedReaderAt{file, maxZipDirectory}
	archive, err := zip.NewReader(source, info.Size())
	if err != nil {
		return err
	}
	source.remaining = math.MaxInt64
	for _, entry := range archive.File {
		if err := w.walkZipEntry(entry); err != nil {
			return err
		}
	}
	return nil
}

func (w *archiveWalker) walkZipEntry(entry *zip.File) error {
	if err := w.admitEntry(entry.FileInfo().Size()); err != nil || entry.Mode()&(fs.ModeDir|fs.ModeSymlink) != 0 {
		return err
	}
	if entry.Flags&1 != 0 { // APPNOTE.TXT, section 4.4.4
		return errZipEncrypted
	}
	content, err := entry.Open()
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }()
	w.modified = entry.Modified
	return w.walkStream(entry.Name, content, 1)
}

// admitEntry enforces the limits before an entry is read.
func (w *archiveWalker) admitEntry(declaredSize int64) error {
	if w.entries++; w.entries > maxEntries {
		return errTooManyEntries
	}
	if declaredSize > w.remaining {
		return errTooLarge
	}
	return nil
}

// budgetReader fails once it has read more than the remaining bytes.
type budgetReader struct {
	from      io.Reader
	remaining *int64
}

func (r budgetReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	if *r.remaining -= int64(n); *r.remaining < 0 {
		return n, errTooLarge
	}
	return n, err
}

// limitedReaderAt stops archive/zip from loading an oversized central directory.
type limitedReaderAt struct {
	from      io.ReaderAt
	remaining int64
}

func (r *limitedReaderAt) ReadAt(p []byte, offset int64) (int, error) {
	if r.remaining -= int64(len(p)); r.remaining < 0 {
		return 0, errTooManyEntries
	}
	return r.from.ReadAt(p, offset)
}
