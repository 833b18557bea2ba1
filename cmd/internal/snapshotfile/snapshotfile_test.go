package snapshotfile

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
)

func loadProfile(t *testing.T, name string) profiles.Profile {
	t.Helper()
	p, err := kustomize.LoadProfile(name)
	assert.NilError(t, err)
	return p
}

func validSnapshot() []byte {
	data := bytes.Repeat([]byte("0123456789abcde\x00"), 8192)
	sum := sha256.Sum256(data)
	return append(data, sum[:]...)
}

func writeFile(t *testing.T, data []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "snapshot.db")
	assert.NilError(t, os.WriteFile(path, data, 0o600))
	return path
}

func assertInvalidInput(t *testing.T, err error) {
	t.Helper()
	_, invalid := errors.AsType[failure.InvalidInputError](err)
	_, hinted := errors.AsType[failure.HintedError](err)
	assert.Check(t, invalid && hinted, "%v", err)
}

func TestCheckReturnsDigestOfWholeFile(t *testing.T) {
	t.Parallel()
	data := validSnapshot()
	info, err := Check(t.Context(), writeFile(t, data), loadProfile(t, "etcd"), Options{})
	assert.NilError(t, err)
	assert.Equal(t, info.Info, Info{Size: int64(len(data)), Digest: fmt.Sprintf("sha256:%x", sha256.Sum256(data))})
}

func TestVerifierAcceptsAnyWriteSize(t *testing.T) {
	t.Parallel()
	p := loadProfile(t, "etcd")
	for _, size := range []int{1, 7, 31, 32, 33, 4096, 131071} {
		v, err := NewVerifier(p)
		assert.NilError(t, err)
		for chunk := range slices.Chunk(validSnapshot(), size) {
			_, _ = v.Write(chunk)
		}
		_, err = v.Finish()
		assert.Check(t, err, size)
	}
}

func TestCheckRejectsDamagedFiles(t *testing.T) {
	t.Parallel()
	p, valid := loadProfile(t, "etcd"), validSnapshot()
	flipped := func(at int) []byte {
		data := slices.Clone(valid)
		data[at] ^= 1
		return data
	}
	ofNothing := sha256.Sum256(nil)
	for name, c := range map[string]struct {
		data []byte
		want Damage
	}{
		"empty": {nil, Empty}, "raw copy": {[]byte(databaseFile()), NoChecksum},
		"last byte missing": {valid[:len(valid)-1], Truncated}, "one byte": {valid[:1], Truncated},
		"trailing newline": {append(slices.Clone(valid), '\n'), Truncated}, "only a checksum": {ofNothing[:], Corrupt},
		"flipped data": {flipped(5000), Corrupt}, "flipped checksum": {flipped(len(valid) - 1), Corrupt},
	} {
		_, err := Check(t.Context(), writeFile(t, c.data), p, Options{})
		damaged, _ := errors.AsType[DamagedError](err)
		assert.Check(t, damaged.Damage == c.want, "%s: %v", name, err)
		assertInvalidInput(t, err)
	}
}

func TestCheckRejectsPathsThatAreNotFiles(t *testing.T) {
	t.Parallel()
	p, dir := loadProfile(t, "etcd"), t.TempDir()
	for path, want := range map[string]error{
		filepath.Join(dir, "missing"): errMissing, dir: errDirectory, os.DevNull: errNotRegular, "-": errNotRegular,
	} {
		_, err := Check(t.Context(), path, p, Options{})
		assert.Check(t, errors.Is(err, want), "%s: %v", path, err)
		assertInvalidInput(t, err)
	}
}

func TestCheckRejectsProfileWithoutSnapshots(t *testing.T) {
	t.Parallel()
	_, err := Check(t.Context(), writeFile(t, validSnapshot()), loadProfile(t, "cockroachdb"), Options{})
	assertInvalidInput(t, err)
}

func TestCheckStopsWhenCancelled(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := Check(ctx, writeFile(t, validSnapshot()), loadProfile(t, "etcd"), Options{})
	assert.ErrorIs(t, err, context.Canceled)
}
