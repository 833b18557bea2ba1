package load

import (
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

func TestEncodingsRoundTrip(t *testing.T) {
	text := "# Zürich 😀\n" + string(mustReadFile(t, "../testdata/good/smallest.yaml"))
	want, _ := Parse([]byte(text), "")
	for name, e := range map[string]encoding.Encoding{
		"UTF-8 with BOM": unicode.UTF8BOM,
		"UTF-16LE":       unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"UTF-16BE":       unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		t.Run(name, func(t *testing.T) {
			data, err := e.NewEncoder().Bytes([]byte(text))
			assert.NilError(t, err)
			assert.Equal(t, string(texts.Decode(data)), text)
			got, problems := Parse(data, "")
			assert.Equal(t, len(problems.Errors()), 0, problems)
			assert.DeepEqual(t, got, want)
			_, _, err = regions.RestoreSecrets("spec: {image: '"+regions.RedactedValue+"'}", data)
			assert.NilError(t, err)
		})
	}
}

const minimalGenericTopology = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata:
  name: bank
spec:
  profile: generic
  base: base
  regions:
    - name: east
      clusters:
        - {name: use1, replicas: 3, context: east}
`

func TestCopyPasteArtifactsAreDiagnosed(t *testing.T) {
	for name, test := range map[string]struct {
		old, new, code string
		line           int
		names          string // the character in the hint
	}{
		"no-break space as indentation":  {"  base", "\u00a0 base", codeNotYAML, 7, "U+00A0"},
		"no-break space after a colon":   {"kind: ", "kind:\u00a0", codeNotYAML, 2, "U+00A0"},
		"no-break space in the only key": {"name: bank", "name:\u00a0bank", codeWrongType, 4, "U+00A0"},
		"no-break space after a dash":    {"- name", "-\u00a0name", codeNotYAML, 9, "U+00A0"},
		"no-break space after a value":   {"generic", "generic\u00a0", codeUnknownProfile, 6, "U+00A0"},
		"narrow no-break space":          {"base: ", "base:\u202f", codeNotYAML, 7, "U+202F"},
		"ideographic space":              {"base: ", "base:\u3000", codeNotYAML, 7, "U+3000"},
		"zero-width space in a key":      {"profile", "\u200bprofile", codeUnknownField, 6, "U+200B"},
		"zero-width space in a number":   {"3,", "3\u200b,", codeWrongType, 11, "U+200B"},
		"soft hyphen":                    {"bank", "ba\u00adnk", codeInvalidName, 4, "U+00AD"},
		"direction mark":                 {"Topology", "Topology\u200e", codeUnknownKind, 2, "U+200E"},
		"terminal colors":                {"spec", "\x1b[34mspec", codeNotYAML, 5, "U+001B"},
		"control character in a comment": {"spec:", "spec: # \x1a", codeNotYAML, 5, "U+001A"},
		"Latin-1":                        {"spec:", "spec: # Z\xfcrich", codeNotYAML, 5, "UTF-8"},
		"fence":                          {"apiVersion", "```yaml\napiVersion", codeNotYAML, 1, "```"},
		"fence of tildes":                {"apiVersion", "~~~yaml\napiVersion", codeNotYAML, 1, "~~~"},
		"fence after prose":              {"apiVersion", "Use this file\n\n```yaml\napiVersion", codeNotYAML, 3, "```"},
		"closing fence":                  {"east}\n", "east}\n```\n", codeNotYAML, 12, "```"},
	} {
		t.Run(name, func(t *testing.T) {
			_, problems := Parse([]byte(strings.Replace(minimalGenericTopology, test.old, test.new, 1)), "")
			for _, p := range problems.Errors() {
				if p.Line == test.line && p.Code == test.code && strings.Contains(p.Hint, test.names) {
					return
				}
			}
			t.Errorf("want error %s on line %d naming %s, got\n%v", test.code, test.line, test.names, problems)
		})
	}
}

func TestLegalInvisibleCharacters(t *testing.T) {
	text := "# a\u00a0comment\u200b\n" + strings.Replace(minimalGenericTopology, "context: east", "context: \"my\u00a0east\"", 1)
	top, problems := Parse([]byte(text), "")
	assert.Equal(t, len(problems.Errors()), 0, problems)
	assert.Equal(t, top.Spec.Regions[0].Clusters[0].Context, "my\u00a0east")

	_, problems = Parse([]byte(strings.Replace(text, "  name: bank", "\tname: bank", 1)), "")
	assert.Equal(t, problems[0].Line, 5, "an unrelated syntax error keeps its line")
}

func TestOtherEncodingsAreRejected(t *testing.T) {
	for _, e := range []encoding.Encoding{
		unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
		utf32.UTF32(utf32.LittleEndian, utf32.UseBOM),
	} {
		data, err := e.NewEncoder().Bytes(mustReadFile(t, "../testdata/good/smallest.yaml"))
		assert.NilError(t, err)
		got, problems := Parse(data, "")
		assert.Assert(t, got == nil && len(problems.Errors()) == 1 && strings.Contains(problems[0].Hint, "UTF-8"), problems)
	}
}
