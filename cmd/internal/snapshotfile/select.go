package snapshotfile

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
)

// candidate is a file, or one entry of an archive, after it has been read.
type candidate struct {
	File
	damage DamagedError // zero for a complete snapshot
	// isDatabase is true if it is a snapshot or a database file, even a damaged one.
	isDatabase bool
	// wasConverted is true if it seems to have been copied as text.
	wasConverted bool
	isText       bool
}

func readCandidate(file File, content io.Reader, p profiles.Profile) (candidate, error) {
	v, err := NewVerifier(p)
	if err == nil {
		_, err = io.Copy(v, content)
	}
	if err != nil {
		return candidate{}, err
	}
	c := candidate{File: file, wasConverted: v.wasConverted(), isText: isText(v.head)}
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

// possibleSnapshots also returns the entries that could be a snapshot in a format that quorate cannot read: binary ones, and others that
// are named like a snapshot, such as an empty new.db or an encrypted new.db.asc beside old.db.
func possibleSnapshots(entries []candidate, dataFile string) []candidate {
	const minSize = 256                         // excludes checksum files
	dataDir, _, _ := strings.Cut(dataFile, "/") // its other files, such as the write-ahead log, belong to the database file
	return lists.Filter(entries, func(c candidate) bool {
		name := path.Base(c.Entry)
		isNamedAlike := slices.ContainsFunc(entries, func(other candidate) bool {
			extension := path.Ext(other.Entry)
			return other.isDatabase && extension != "" && strings.Contains(name+".", extension+".")
		})
		switch {
		case c.isDatabase:
			return true
		case c.damage.Damage == Empty:
			return isNamedAlike
		case c.damage.size <= minSize || strings.HasPrefix(name, "."): // macOS adds hidden binary files
			return false
		case strings.Contains("/"+c.Entry, "/"+dataDir+"/"):
			return isNamedAlike
		}
		return !c.isText || isNamedAlike
	})
}

// isText tolerates a character that is cut off at the end of the head.
func isText(head []byte) bool {
	head = head[:min(len(head), headSize)]
	return !bytes.Contains(head, []byte{0}) && len(bytes.ToValidUTF8(head, nil)) > len(head)-utf8.UTFMax
}
