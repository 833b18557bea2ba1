package texts

import (
	"bytes"
	"encoding/binary"
	"strconv"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

const byteOrderMark = "\ufeff"

// Decode converts text to UTF-8 without byte order marks, because most parsers split documents or blocks before they consider the
// encoding. Text in an unrecognised encoding is returned unchanged.
func Decode(data []byte) []byte {
	data = stripByteOrderMarks(DetectEncoding(data).Decode(data))
	if !bytes.Contains(data, []byte("\n")) { // lines may end with only a carriage return (section 5.4)
		data = bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
	}
	return data
}

// Encoding is UTF-8 (the zero value), UTF-16 or UTF-32.
type Encoding struct {
	width int // bytes per code unit
	order interface {
		binary.ByteOrder
		binary.AppendByteOrder
	}
}

const utf16Width, utf32Width = 2, 4

// DetectEncoding recognizes an encoding by its byte order mark, or by the zero bytes of the first character (YAML 1.2.2, section 5.2).
func DetectEncoding(data []byte) Encoding {
	for _, e := range []Encoding{
		{utf32Width, binary.LittleEndian},
		{utf32Width, binary.BigEndian},
		{utf16Width, binary.LittleEndian},
		{utf16Width, binary.BigEndian},
	} {
		if len(data) < e.width {
			continue
		}
		if first := e.firstCodeUnit(data); first == '\ufeff' || first > 0 && first <= unicode.MaxLatin1 {
			return e
		}
	}
	return Encoding{}
}

// String returns the name of the encoding, such as UTF-16.
func (e Encoding) String() string { return "UTF-" + strconv.Itoa(8*max(1, e.width)) }

func (e Encoding) firstCodeUnit(data []byte) rune {
	if e.width == utf16Width {
		return rune(e.order.Uint16(data))
	}
	return rune(e.order.Uint32(data))
}

// Decode converts data to UTF-8, and keeps byte order marks and line ends. Invalid code units become U+FFFD, and an incomplete one at
// the end is dropped.
func (e Encoding) Decode(data []byte) []byte {
	if e.width == 0 {
		return data
	}
	var text []byte
	for ; len(data) >= e.width; data = data[e.width:] {
		r := e.firstCodeUnit(data)
		if e.width == utf16Width && len(data) >= 2*e.width {
			if pair := utf16.DecodeRune(r, e.firstCodeUnit(data[e.width:])); pair != unicode.ReplacementChar {
				r, data = pair, data[e.width:]
			}
		}
		text = utf8.AppendRune(text, r)
	}
	return text
}

// Encode is the inverse of Decode.
func (e Encoding) Encode(text []byte) []byte {
	var data []byte
	switch e.width {
	case utf16Width:
		for _, unit := range utf16.Encode(bytes.Runes(text)) {
			data = e.order.AppendUint16(data, unit)
		}
	case utf32Width:
		for _, r := range string(text) {
			data = e.order.AppendUint32(data, uint32(r))
		}
	default:
		return text
	}
	return data
}

// stripByteOrderMarks removes the marks at the start of the text and of any line, where files were concatenated.
func stripByteOrderMarks(text []byte) []byte {
	if !bytes.Contains(text, []byte(byteOrderMark)) {
		return text
	}
	text = bytes.TrimPrefix(text, []byte(byteOrderMark))
	return bytes.ReplaceAll(text, []byte("\n"+byteOrderMark), []byte("\n"))
}
