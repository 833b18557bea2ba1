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

// wrapper is a format that may contain an intact snapshot.
type wrapper struct {
	// name completes the sentence "the file is ...".
	name string
	// signature is a regular expression for the start of the file, in which each character stands for one byte.
	signature string
	// command unpacks FILE.
	command string
}

func wrappers() []wrapper {
	const to = " FILE > snapshot.db"
	return []wrapper{
		{formatTar, `.{257}ustar[\x00 ]|[^\x00].{147}[0-7]{6}\x00 `, "tar -xf FILE"},
		{formatGzip, `\x1f\x8b`, "gzip -dc <" + to},
		{formatZip, `PK(\x03\x04|\x05\x06|\x07\x08)`, "unzip FILE"},
		{"compressed with zstd", `\x28\xb5\x2f\xfd|\x50\x2a\x4d\x18`, "zstd -dc" + to},
		{"compressed with xz", `\xfd7zXZ\x00`, "xz -dc" + to},
		{"compressed with lzma", `\x5d\x00\x00`, "xz --format=lzma -dc" + to},
		{"compressed with bzip2", `BZh`, "bzip2 -dc" + to},
		{"compressed with lz4", `\x04\x22\x4d\x18|\x02\x21\x4c\x18`, "lz4 -dc" + to},
		{"compressed with lzip", `LZIP`, "lzip -dc" + to},
		{"compressed with lzop", `\x89LZO`, "lzop -dc" + to},
		{"compressed with compress", `\x1f\x9d`, "gzip -dc <" + to},
		{"compressed with zlib", `\x78[\x01\x5e\x9c\xda]`, "pigz -dc <" + to},
		{"compressed with Snappy", `\xff\x06\x00\x00sNaPpY`, "snzip -dc" + to},
		{"a 7z archive", `7z\xbc\xaf`, "7z x FILE"},
		{"a RAR archive", `Rar!\x1a`, "unrar x FILE"},
		{"a cpio archive", `07070[127]|\xc7\x71`, "cpio -id --no-absolute-filenames < FILE"},
		{"encrypted with age", `age-encryption\.org/|-----BEGIN AGE `, "age --decrypt --identity KEY" + to},
		// RFC 9580, sections 5.1 and 5.3: a session key packet, and its version.
		{"encrypted with OpenPGP", `-----BEGIN PGP |([\x84\x8c\xc1\xc3].|[\x85\xc1]..)[\x03-\x06]`, "gpg --decrypt" + to},
		{"encrypted with OpenSSL", `Salted__`, "openssl enc -d OPTIONS -in" + to},
		{"encrypted with SOPS", `\{\s*"data": *"ENC\[`, "sops --decrypt --output-type binary" + to},
		{"encrypted with Ansible Vault", `\$ANSIBLE_VAULT;`, "ansible-vault decrypt --output snapshot.db FILE"},
		{"a Git LFS pointer", `version https://git-lfs`, "git lfs pull"},
		{"encoded as hexadecimal", `[0-9a-fA-F]{60}[0-9a-fA-F\r\n]{452}`, "xxd -r -p" + to},
		{"encoded as base64", `[A-Za-z0-9+/]{60}[A-Za-z0-9+/=\r\n]*$`, `tr -d '\r' < FILE | base64 -d > snapshot.db`},
		{"base64 in UTF-16", `\xff\xfe([A-Za-z0-9+/]\x00){60}`, `iconv -f UTF-16 FILE | tr -d '\r' | base64 -d > snapshot.db`},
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
