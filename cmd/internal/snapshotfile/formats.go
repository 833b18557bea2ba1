package snapshotfile

import (
	"encoding/binary"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
)

// headSize is how much of a file identifies its format.
const headSize = 512

// boltHeadSize covers both meta pages of a bbolt file, whose page size is at most 64 KiB.
const boltHeadSize = 64<<10 + headSize

// The wrappers that quorate reads directly.
const (
	formatGzip = "compressed with gzip"
	formatZip  = "a zip archive"
	formatTar  = "a tar archive"
)

// wrapper is a format from which quorate reads a snapshot.
type wrapper struct {
	// name completes the sentence "the file is ...".
	name string
	// signature is a regular expression for the start of the file, in which each character stands for one byte.
	signature string
	// command unpacks FILE.
	command string
}

func wrappers() []wrapper {
	return []wrapper{
		{formatTar, `.{257}ustar[\x00 ]|[^\x00].{147}[0-7]{6}\x00 `, "tar -xf FILE"},
		{formatGzip, `\x1f\x8b`, "gzip -dc < FILE > snapshot.db"},
		{formatZip, `PK(\x03\x04|\x05\x06|\x07\x08)`, "unzip FILE"},
	}
}

// wrapperOf returns the zero value for a file in no known wrapper.
func wrapperOf(head []byte) wrapper {
	text := string(lists.Map(head[:min(len(head), headSize)], func(b byte) rune { return rune(b) }))
	for _, w := range wrappers() {
		if profiles.MustPattern(`(?s)^(?:` + w.signature + `)`).MatchString(text) {
			return w
		}
	}
	return wrapper{}
}

// boltSize returns the size that a bbolt file has at least according to its meta pages, or 0 for any other file.
func boltSize(head []byte) int64 {
	const magic, magicAt, pageSizeAt, pageCountAt = 0xed0cdaed, 16, 24, 56
	if len(head) < headSize || binary.LittleEndian.Uint32(head[magicAt:]) != magic {
		return 0
	}
	pageSize, pages := int64(binary.LittleEndian.Uint32(head[pageSizeAt:])), binary.LittleEndian.Uint32(head[pageCountAt:])
	if second := head[min(pageSize, int64(len(head))):]; len(second) >= headSize && binary.LittleEndian.Uint32(second[magicAt:]) == magic {
		pages = max(pages, binary.LittleEndian.Uint32(second[pageCountAt:]))
	}
	return pageSize * int64(pages)
}
