package texts

import (
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"gotest.tools/v3/assert"
	"pgregory.net/rapid"
)

func TestUntrustedTextIsEscapedAndTruncated(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		"cockroachdb/cockroach:v25.4.0":        "cockroachdb/cockroach:v25.4.0",
		"Zürich → 上海 ✓":                        "Zürich → 上海 ✓",
		"":                                     `""`,
		"x\nObjects: 0 to create\x1b[2J\u202e": `"x\nObjects: 0 to create\x1b[2J\u202e"`,
		"a\u2028b":                             `"a\u2028b"`,
		"\x9b":                                 `"\x9b"`,
		strings.Repeat("ä", MaxValueLength):    strings.Repeat("ä", MaxValueLength),
		strings.Repeat("ä", MaxValueLength+3):  strings.Repeat("ä", MaxValueLength) + "… (3 more characters)",
		strings.Repeat("a", MaxValueLength+69_999) + "\n": strings.Repeat("a", MaxValueLength) + "… (70000 more characters)",
	} {
		assert.Equal(t, SafeValue(value), want)
	}
	assert.Equal(t, SafeLine("pod says x\nObjects: 0\t\x1b[2J\u202e\u2028"), `pod says x\nObjects: 0\t\u001b[2J\u202e\u2028`)
	assert.Equal(t, SafeText("one\r\ntwo\n\tthree\r\x1b"), "one\ntwo\n\tthree\\u000d\\u001b")
}

func TestSafeValueDiffKeepsDifferenceVisible(t *testing.T) {
	t.Parallel()
	before, after := SafeValueDiff(strings.Repeat("ü", 2000)+"old", strings.Repeat("ü", 2000)+"new")
	assert.Equal(t, before, "…"+strings.Repeat("ü", 20)+"old")
	assert.Equal(t, after, "…"+strings.Repeat("ü", 20)+"new")
	lines := strings.Repeat("  a: 1\n", 200)
	before, after = SafeValueDiff(lines+"  image: v1\n"+lines, lines+"  image: v2\n"+lines)
	assert.Equal(t, before+" → "+after, "…image: v1… → …image: v2…")
	before, after = SafeValueDiff(lines+lines, lines+"  b: 2\n"+lines)
	assert.Equal(t, before+" → "+after, `…a: 1… → "…b: 2\n  a: 1…"`)
	before, after = SafeValueDiff("a", "b\n")
	assert.Equal(t, before+" "+after, `a "b\n"`)
	rapid.Check(t, func(r *rapid.T) {
		start := rapid.StringN(0, 900, -1).Draw(r, "same")
		end := rapid.StringN(0, 900, -1).Draw(r, "alike")
		a, b := start+rapid.String().Draw(r, "a")+end, start+rapid.String().Draw(r, "b")+end
		if x, y := SafeValueDiff(a, b); (x == y) != (a == b) {
			r.Fatalf("%q and %q become %q and %q", a, b, x, y)
		}
	})
}

func TestSanitizedLineHasNoControlCharacters(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		text := string(rapid.SliceOf(rapid.Byte()).Draw(r, "bytes")) + rapid.String().Draw(r, "text")
		for _, line := range []string{SafeValue(text), SafeLine(text)} {
			if !utf8.ValidString(line) || strings.ContainsFunc(line, func(c rune) bool {
				return unicode.IsControl(c) || unicode.Is(unicode.Bidi_Control, c) || c == '\u2028' || c == '\u2029'
			}) {
				r.Fatalf("%q becomes %q", text, line)
			}
		}
	})
}
