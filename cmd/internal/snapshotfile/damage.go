package snapshotfile

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"regexp"
)

// RawCopyFlag is the flag that sets Options.AllowRawCopy.
const RawCopyFlag = "allow-raw-copy"

// Damage is the reason why data is not a complete snapshot.
type Damage string

// The kinds of damage.
const (
	Empty      Damage = "empty"
	Wrapped    Damage = "wrapped"     // nested in a way that quorate does not unpack
	NoChecksum Damage = "no-checksum" // a copy of the database file, or a snapshot that was truncated at a block boundary
	Converted  Damage = "converted"   // copied as text
	Text       Damage = "text"
	Truncated  Damage = "truncated"
	Corrupt    Damage = "corrupt"
)

// DamagedError reports data that is not a complete snapshot. Its message is a predicate, such as "is empty".
type DamagedError struct {
	Damage  Damage
	size    int64
	wrapper wrapper
}

var leadingTextPattern = regexp.MustCompile(`^[\s -~]{16}`)

// diagnose explains why the checksum does not match.
func (v *Verifier) diagnose() DamagedError {
	e := DamagedError{Damage: Truncated, size: v.size, wrapper: wrapperOf(v.head)}
	switch {
	case v.size == 0:
		e.Damage = Empty
	case e.wrapper.name != "":
		e.Damage = Wrapped
	case v.wasConverted():
		e.Damage = Converted
	case v.size < boltSize(v.head):
	case v.size%v.blockSize == 0 && boltSize(v.head) > 0:
		e.Damage = NoChecksum
	case v.size%v.blockSize == sha256.Size:
		e.Damage = Corrupt
	case leadingTextPattern.Match(v.head):
		e.Damage = Text
	}
	return e
}

// wasConverted recognises the effects of a terminal, which turns every LF into CRLF, and of a shell that decodes its input as text.
func (v *Verifier) wasConverted() bool {
	const firstBytes = 64
	return v.hasCRLF && !v.hasBareLF || bytes.HasPrefix(v.head, []byte("\xff\xfe")) || bytes.HasPrefix(v.head, []byte("\ufeff")) ||
		bytes.Contains(v.head[:min(len(v.head), firstBytes)], []byte("\ufffd"))
}

// Error implements error.
func (e DamagedError) Error() string {
	switch e.Damage {
	case Empty:
		return "is empty"
	case Wrapped:
		return "is " + e.wrapper.name
	case NoChecksum:
		return fmt.Sprintf("has no checksum (%d bytes): it is a raw copy of a member's database file, or a truncated snapshot", e.size)
	case Converted:
		return "was altered by a copy that treated it as text, such as `kubectl exec -t` or a PowerShell redirection"
	case Text:
		return "starts with text instead of a snapshot"
	case Corrupt:
		return "is corrupt: its SHA-256 checksum does not match its content"
	default:
		return fmt.Sprintf("is truncated or is not a snapshot: its %d bytes do not end with a checksum", e.size)
	}
}

func (e DamagedError) hint() string {
	const unpackFirst = "quorate reads gzip, zip and tar files. If this one is encrypted, encoded or compressed in another way, keep it, " +
		"and pass its content. Otherwise, "
	const copyAgain = "copy the original again with `kubectl cp` or scp, not through `kubectl exec -t` or PowerShell's > and |"
	switch e.Damage {
	case Wrapped:
		return "keep this file, because the snapshot in it may be intact. Run `" + e.wrapper.command + "`, and pass the result"
	case NoChecksum:
		return "if it is a raw copy and nothing better remains, re-run with --" + RawCopyFlag + "; it may lack the latest writes. If a " +
			"member's volume survives, `quorate recover` also replays its write-ahead log"
	case Converted:
		return copyAgain
	case Text:
		return unpackFirst + "read the start of the file: it may be a message from the command that copied it. If data follows, remove " +
			"that text"
	default:
		return unpackFirst + copyAgain + ". If the original fails too, use another backup"
	}
}
