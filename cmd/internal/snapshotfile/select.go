package snapshotfile

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
)

// candidate is a file, or one entry of an archive, after it has been read.
type candidate struct {
	File
	damage DamagedError // zero for a complete snapshot
	// isDatabase is true if it is a snapshot or a database file, even a damaged one.
	isDatabase bool
	// wasConverted is true if it seems to have been copied as text.
	wasConverted bool
	isReadable   bool
}

func readCandidate(file File, content io.Reader, p profiles.Profile) (candidate, error) {
	v, err := NewVerifier(p)
	if err == nil {
		_, err = io.Copy(v, content)
	}
	if err != nil {
		return candidate{}, err
	}
	c := candidate{File: file, wasConverted: v.wasConverted(), isReadable: isReadable(v.head)}
	c.Info, err = v.Finish()
	if c.damage, _ = errors.AsType[DamagedError](err); c.damage.Damage == NoChecksum {
		c.Info, c.checksum = v.appendChecksum()
	}
	c.isDatabase = err == nil || boltSize(v.head) > 0 || strings.HasSuffix("/"+file.Entry, "/"+p.Snapshots.DataFile)
	return c, nil
}

var errSeveralSnapshots = errors.New("contains more than one possible snapshot")

// selectEntry returns the only snapshot in an archive. If there is none, it returns the largest entry, whose damage explains why. It never
// chooses among several, even if only one is intact, because that could be an old one.
func selectEntry(ctx context.Context, archive candidate, p profiles.Profile, limit int64) (candidate, error) {
	var all []candidate
	walker := archiveWalker{cancelled: ctx.Err, remaining: limit}
	walker.visit = func(name string, content io.Reader) error {
		c, err := readCandidate(File{Path: archive.Path, Entry: name, EntryModified: walker.modified, position: len(all) + 1}, content, p)
		all = append(all, c)
		return err
	}
	err, format := walker.walkFile(archive.Path), archive.damage.wrapper
	unpack := "unpack it with `" + format.command + "`, and pass the snapshot that you want"
	switch databases := possibleSnapshots(all, p.Snapshots.DataFile); {
	case err != nil && archive.wasConverted:
		archive.damage.Damage = Converted
	case err != nil:
		return archive, invalidFileError(archive.Path, fmt.Errorf("is %s, but cannot be read directly: %w", format.name, err),
			unpack+". If that fails too, copy the file from its source again")
	case len(databases) > 1:
		return archive, invalidFileError(archive.Path, fmt.Errorf("%w, including %.200q and %.200q", errSeveralSnapshots,
			databases[0].Entry, databases[1].Entry), unpack)
	case len(databases) == 1:
		return databases[0], nil
	case len(all) == 0:
		archive.damage.Damage = Empty
	default:
		return slices.MaxFunc(all, func(a, b candidate) int { return cmp.Compare(a.damage.size, b.damage.size) }), nil
	}
	return archive, nil
}

// possibleSnapshots also returns the entries that could be a snapshot in a format that quorate cannot read, and empty ones that are named
// like a snapshot.
func possibleSnapshots(entries []candidate, dataFile string) []candidate {
	const maxCompression = 1000
	dataDir, _, _ := strings.Cut(dataFile, "/") // its other files, such as the write-ahead log, belong to the database file
	databases, minSize := lists.Filter(entries, func(c candidate) bool { return c.isDatabase }), int64(256)
	for _, c := range databases {
		minSize = max(minSize, c.Size/maxCompression) // excludes signatures and certificates beside a large snapshot
	}
	return lists.Filter(entries, func(c candidate) bool {
		switch extension := path.Ext(c.Entry); {
		case c.isDatabase:
			return true
		case c.damage.Damage == Empty:
			return extension != "" && slices.ContainsFunc(databases, func(d candidate) bool { return path.Ext(d.Entry) == extension })
		case strings.HasPrefix(path.Base(c.Entry), "."), strings.Contains("/"+c.Entry, "/"+dataDir+"/"): // macOS adds hidden files
			return false
		}
		return !c.isReadable && c.damage.size > minSize
	})
}

// encodedPattern matches two lines of base64 or hexadecimal digits, or a single longer one.
var encodedPattern = regexp.MustCompile(`[A-Za-z0-9+/]{60}[A-Za-z0-9+/\r\n]{80}`)

// isReadable reports whether a file starts with text for people, such as a log, instead of binary or encoded data.
func isReadable(head []byte) bool {
	head = texts.Decode(head[:min(len(head), headSize)])
	isText := !bytes.Contains(head, []byte{0}) && len(bytes.ToValidUTF8(head, nil)) > len(head)-utf8.UTFMax // the end may be cut off
	return isText && !encodedPattern.Match(head)
}
