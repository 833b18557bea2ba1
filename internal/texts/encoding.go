package texts

import (
	"bytes"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Decode converts a user's file to UTF-8 as its byte order mark says, and drops the mark. A file without one is returned unchanged. Do not
// decode what another program reads, such as a mounted Secret: quorate would then accept data that the program rejects.
func Decode(data []byte) []byte {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), data) // invalid UTF-16 becomes U+FFFD
	return text
}

// IsUTF16 reports whether data starts with the byte order mark of UTF-16. It explains why another program cannot read a file.
func IsUTF16(data []byte) bool {
	return bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff"))
}
