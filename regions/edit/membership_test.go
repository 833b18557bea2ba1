package edit

import (
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
	"golang.org/x/text/encoding/unicode"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

func TestSetDynamicMembership(t *testing.T) {
	t.Parallel()
	// «old|new» marks the expected edit.
	for name, text := range map[string]string{
		"block":                   "kind: Topology\nspec:\n  «|membership: dynamic\n  »profile: etcd # keep\n",
		"wide indentation":        "spec: # a comment\n\n    # about the profile\n    «|membership: dynamic\n    »profile: etcd",
		"CRLF":                    "spec:\r\n  «|membership: dynamic\r\n  »profile: etcd\r\n",
		"CRLF, no final newline":  "spec:\r\n  «|membership: dynamic\r\n  »profile: etcd",
		"quoted first key":        "spec:\n  «|membership: dynamic\n  »\"profile\": etcd\n",
		"flow":                    "spec: {«|\"membership\": \"dynamic\", »profile: etcd}\n",
		"JSON":                    "{\"kind\": \"zürich😀\", \"spec\": {«|\"membership\": \"dynamic\", »\"profile\": \"etcd\"}}",
		"JSON with tabs":          "{\n\t\"spec\": {\n\t\t«|\"membership\": \"dynamic\", »\"profile\": \"etcd\"\n\t}\n}\n",
		"existing value":          "spec:\n  profile: etcd\n  membership:   «static|dynamic» # why\n",
		"existing quoted value":   "spec: {profile: etcd, membership: '«static|dynamic»'}\n",
		"existing tagged value":   "spec:\n  membership: !!str \"«static|dynamic»\"\n",
		"already dynamic":         "spec:\n  membership: «dynamic|dynamic»\n",
		"a nested key":            "metadata: {membership: static}\nspec:\n  «|membership: dynamic\n  »dns: {membership: static}\n",
		"anchor on spec":          "spec: &spec\n  «|membership: dynamic\n  »profile: etcd\n",
		"anchor on the first key": "spec:\n  «|membership: dynamic\n  »&key profile: &value etcd\n",
		"merge key":               "x: &base {profile: etcd}\nspec:\n  «|membership: dynamic\n  »<<: *base\n",
	} {
		t.Run(name, func(t *testing.T) {
			head, rest, _ := strings.Cut(text, "«")
			before, rest, _ := strings.Cut(rest, "|")
			after, tail, _ := strings.Cut(rest, "»")
			got, err := SetDynamicMembership([]byte(head + before + tail))
			assert.NilError(t, err)
			assert.Equal(t, string(got), head+after+tail)
			var parsed struct{ Spec struct{ Membership string } }
			assert.NilError(t, yaml.Unmarshal(got, &parsed))
			assert.Equal(t, parsed.Spec.Membership, regions.MembershipDynamic)
		})
	}
}

func TestSetDynamicMembershipSavesUTF16AsUTF8(t *testing.T) {
	t.Parallel()
	encoder := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder()
	before, err := encoder.Bytes([]byte("# zürich😀\r\nspec:\r\n  profile: etcd\r\n"))
	assert.NilError(t, err)
	want := []byte("\ufeff# zürich😀\r\nspec:\r\n  membership: dynamic\r\n  profile: etcd\r\n")
	got, err := SetDynamicMembership(before)
	assert.NilError(t, err)
	assert.DeepEqual(t, got, want)
}

func TestSetDynamicMembershipRefusesUnsafeEdits(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"not YAML":                "spec: [",
		"no spec":                 "kind: Topology\n",
		"empty spec":              "spec: {}\n",
		"the value has an anchor": "spec:\n  membership: &m static\n  other: *m\n",
		"the value is an alias":   "x: &m static\nspec:\n  membership: *m\n",
		"the value is empty":      "spec:\n  membership:\n  profile: etcd\n",
		"the value is a block":    "spec:\n  membership: >-\n    static\n",
		"the value has an escape": "spec:\n  membership: \"st\\x61tic\"\n",
	} {
		got, err := SetDynamicMembership([]byte(text))
		assert.Check(t, err != nil, "%s: %s", name, got)
	}
}
