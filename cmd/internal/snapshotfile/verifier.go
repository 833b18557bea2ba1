package snapshotfile

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/profiles"
)

// Verifier checks a snapshot that is written to it. The snapshot's last bytes must be the SHA-256 checksum of all earlier bytes.
type Verifier struct {
	blockSize int64 // the data before the checksum is a multiple of it
	hash      hash.Hash
	size      int64
	head      []byte // the first bytes, which identify the format
	tail      []byte // the last bytes, which are not hashed yet because they may be the checksum

	hasCRLF, hasBareLF bool
}

// RequireSupport returns an invalid-input error if quorate cannot take snapshots of a profile's database.
func RequireSupport(p profiles.Profile) error {
	if p.Snapshots != nil {
		return nil
	}
	return failure.WithHint(failure.InvalidInput(fmt.Errorf("profile %q does not support snapshots", p.Name)),
		"back up and restore this database with its own tools, for example through `quorate sql`")
}

// NewVerifier returns a Verifier for the snapshots of a profile's database. A valid profile has only one checksum format.
func NewVerifier(p profiles.Profile) (*Verifier, error) {
	if err := RequireSupport(p); err != nil {
		return nil, err
	}
	return &Verifier{blockSize: int64(p.Snapshots.Checksum.BlockSize), hash: sha256.New()}, nil
}

// Write never fails.
func (v *Verifier) Write(p []byte) (int, error) {
	v.noteLineEndings(p)
	v.size += int64(len(p))
	v.head = append(v.head, p[:min(len(p), boltHeadSize-len(v.head))]...)
	ready := max(0, len(v.tail)+len(p)-sha256.Size)
	fromTail := min(ready, len(v.tail))
	v.hash.Write(v.tail[:fromTail])
	v.hash.Write(p[:ready-fromTail])
	v.tail = append(append(v.tail[:0], v.tail[fromTail:]...), p[ready-fromTail:]...)
	return len(p), nil
}

// Finish returns a DamagedError unless a complete snapshot was written. Call it once, after the last Write.
func (v *Verifier) Finish() (Info, error) {
	if v.size > sha256.Size && bytes.Equal(v.hash.Sum(nil), v.tail) {
		v.hash.Write(v.tail)
		return Info{Size: v.size, Digest: "sha256:" + hex.EncodeToString(v.hash.Sum(nil))}, nil
	}
	return Info{}, v.diagnose()
}

// appendChecksum returns the checksum of data that has none, and describes both together. Call it only after Finish has failed.
func (v *Verifier) appendChecksum() (Info, string) {
	v.hash.Write(v.tail)
	checksum := v.hash.Sum(nil)
	v.hash.Write(checksum)
	return Info{Size: v.size + sha256.Size, Digest: "sha256:" + hex.EncodeToString(v.hash.Sum(nil))}, string(checksum)
}

// noteLineEndings must run before the tail is updated.
func (v *Verifier) noteLineEndings(p []byte) {
	if v.hasBareLF {
		return
	}
	pairs := bytes.Count(p, []byte("\r\n"))
	if bytes.HasSuffix(v.tail, []byte("\r")) && bytes.HasPrefix(p, []byte("\n")) {
		pairs++
	}
	v.hasCRLF, v.hasBareLF = v.hasCRLF || pairs > 0, bytes.Count(p, []byte("\n")) > pairs
}
