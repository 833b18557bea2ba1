package snapshotfile

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

// databaseFile returns the start of a bbolt file of four pages, followed by filler.
func databaseFile() string {
	data := bytes.Repeat([]byte("\x00\x01\n\xf0"), 4096)
	copy(data[16:], "\xed\xda\x0c\xed\x02\x00\x00\x00\x00\x10\x00\x00")
	binary.LittleEndian.PutUint64(data[56:], 4)
	return string(data)
}

func withChecksum(data string) string { return fmt.Sprintf("%s%s", data, sha256.Sum256([]byte(data))) }

func gzipped(data string) string {
	var out strings.Builder
	w, _ := gzip.NewWriterLevel(&out, gzip.NoCompression)
	_, _ = io.WriteString(w, data)
	_ = w.Close()
	return out.String()
}

// zipped and tarred take pairs of a name and its content.
func zipped(files ...string) string {
	var out strings.Builder
	w := zip.NewWriter(&out)
	for file := range slices.Chunk(files, 2) {
		entry, _ := w.Create(file[0])
		_, _ = io.WriteString(entry, file[1])
	}
	_ = w.Close()
	return out.String()
}

func tarred(files ...string) string {
	var out strings.Builder
	w := tar.NewWriter(&out)
	for file := range slices.Chunk(files, 2) {
		_ = w.WriteHeader(&tar.Header{Name: file[0], Size: int64(len(file[1]))})
		_, _ = io.WriteString(w, file[1])
	}
	_ = w.Close()
	return out.String()
}

func TestSnapshotIsReadFromArchivesAndRawCopies(t *testing.T) {
	t.Parallel()
	p, want := loadProfile(t, "etcd"), withChecksum(databaseFile())
	for _, data := range []string{want, databaseFile()} {
		for name, content := range map[string]string{
			"plain": data, "gzip": gzipped(data), "two gzip members": gzipped(data[:99]) + gzipped(data[99:]),
			"zip":         zipped("dir/", "", "__MACOSX/._a", "\x00\x05", "dir/a", data, "a.sha256", "00"),
			"tar":         tarred("../../a", data),
			"with a log":  tarred("a.db", data, "a.db.log", strings.Repeat("saved the snapshot\n", 50)),
			"tar.gz":      gzipped(tarred("member/wal/0.wal", strings.Repeat("\x00", 1<<16), "member/snap/db", data)),
			"padded":      gzipped(tarred("a", data)) + "\x00\x00\x00",
			"gzip in zip": zipped("a.gz", gzipped(data)),
		} {
			path, isRaw := writeFile(t, []byte(content)), data != want
			_, err := Check(t.Context(), path, p, Options{})
			damaged, _ := errors.AsType[DamagedError](err)
			assert.Check(t, isRaw && damaged.Damage == NoChecksum || !isRaw && err == nil, "%s: %v", name, err)
			file, err := Check(t.Context(), path, p, Options{AllowRawCopy: true})
			assert.NilError(t, err, name)
			assert.Equal(t, file.Info, Info{int64(len(want)), fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(want)))}, name)
			assert.Equal(t, len(file.Warnings()) > 0, isRaw, name)
			for _, offset := range []int{0, 5000, len(want) - 7, len(want)} {
				var got strings.Builder
				assert.NilError(t, file.CopyTo(t.Context(), &got, int64(offset)))
				assert.Check(t, got.String() == want[offset:], "%s from %d", name, offset)
			}
			assert.NilError(t, os.Truncate(path, 100))
			assert.Check(t, file.CopyTo(t.Context(), io.Discard, 0) != nil, name)
		}
	}
	ownFormat := withChecksum(gzipped("a database whose snapshots are compressed"))
	file, err := Check(t.Context(), writeFile(t, []byte(ownFormat)), p, Options{})
	assert.Check(t, err == nil && file.Size == int64(len(ownFormat)), err)
}

func TestUnusableArchivesAreRefused(t *testing.T) {
	t.Parallel()
	p, valid, large := loadProfile(t, "etcd"), withChecksum(databaseFile()), strings.Repeat("\x00", 100_001)
	for i, c := range []struct {
		content string
		want    error
	}{
		{zipped("a", valid, "b", valid), errSeveralSnapshots},
		{tarred("old", valid, "new", valid[:9000]), errSeveralSnapshots},
		{tarred("old", valid, "member/snap/db", databaseFile()), errSeveralSnapshots},
		{tarred("old", valid, "new.zip", zipped("new", valid, "README", "")), errSeveralSnapshots},
		{tarred("old", valid, "new", "\x28\xb5\x2f\xfd"+large[:300]), errSeveralSnapshots},
		{
			tarred("old.db", valid, "new.asc", "-----BEGIN PGP MESSAGE-----\n\n"+strings.Repeat(strings.Repeat("Ab+/", 16)+"\n", 9)),
			errSeveralSnapshots,
		},
		{tarred("old.db", valid, "new.db", ""), errSeveralSnapshots},
		{tarred("old", valid) + tarred("new", valid), errTrailingData},
		{strings.TrimSuffix(tarred("old", valid), large[:1024]), io.ErrUnexpectedEOF},
		{gzipped(large), errTooLarge},
		{tarred("a", large)[:1024], errTooLarge},
		{zipped("a", large[:60_000], "b", large[:60_000]), errTooLarge},
		{tarred(slices.Repeat([]string{"a", ""}, maxEntries+1)...), errTooManyEntries},
		{zipped(slices.Repeat([]string{large[:60_000], ""}, 20)...), errTooManyEntries},
		{gzipped(valid)[:9000], io.ErrUnexpectedEOF},
		{strings.Replace(gzipped(tarred("db", databaseFile())), "\x01\n", "\x02\n", 1), gzip.ErrChecksum},
	} {
		_, err := Check(t.Context(), writeFile(t, []byte(c.content)), p, Options{AllowRawCopy: true, maxUnpackedSize: 100_000})
		assert.Check(t, errors.Is(err, c.want), "%d: %v", i, err)
		assertInvalidInput(t, err)
	}
}

func TestOtherFormatsAreRefusedEvenIfRawCopiesAreAllowed(t *testing.T) {
	t.Parallel()
	p, raw := loadProfile(t, "etcd"), databaseFile()
	valid, startingWith := withChecksum(raw), func(magic string) string { return magic + raw[64:][:1024-len(magic)] }
	for i, c := range []struct {
		content string
		damage  Damage
		program string
	}{
		{startingWith("\x28\xb5\x2f\xfd"), Truncated, ""},
		{tarred("a", startingWith("-----BEGIN AGE ENCRYPTED FILE-----"), "README", "a"), Text, ""},
		{base64.StdEncoding.EncodeToString([]byte(valid)), Text, ""},
		{gzipped(zipped("a", valid)), Wrapped, "unzip"},
		{gzipped(gzipped(gzipped(gzipped(valid)))), Wrapped, "gzip"},
		{strings.ReplaceAll(valid, "\n", "\r\n"), Converted, ""},
		{strings.ReplaceAll(gzipped(valid), "\n", "\r\n"), Converted, ""},
		{startingWith("\xff\xfe"), Converted, ""},
		{strings.ToValidUTF8(valid, "\ufffd"), Converted, ""},
		{"<Error>AccessDenied</Error>\n", Text, ""},
		{raw[4096:], Truncated, ""},
		{raw[:4096] + raw[:56] + "\x05" + raw[57:3*4096], Truncated, ""}, // according to the second meta page
		{raw[:8192], Truncated, ""},
		{zipped("a", raw+strings.Repeat("x", sha256.Size)), Corrupt, ""},
		{zipped(), Empty, ""},
	} {
		_, err := Check(t.Context(), writeFile(t, []byte(c.content)), p, Options{AllowRawCopy: true})
		damaged, _ := errors.AsType[DamagedError](err)
		assert.Check(t, damaged.Damage == c.damage && strings.Contains(damaged.wrapper.command, c.program), "%d: %v", i, err)
	}
}
