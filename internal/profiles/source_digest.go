package profiles

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
)

func digestOf(entries []Entry) string {
	pairs := make([][2]string, len(entries))
	for i, e := range entries {
		pairs[i] = [2]string{e.Path, e.Value}
	}
	slices.SortFunc(pairs, func(a, b [2]string) int { return strings.Compare(a[0], b[0]) })
	text, _ := json.Marshal(pairs) // strings always encode
	sum := sha256.Sum256(text)
	return "sha256:" + hex.EncodeToString(sum[:])
}

// booleanSpellings returns the spellings that the YAML decoder accepts for the same Boolean, the canonical one first.
func booleanSpellings(value string) []string {
	if yes := strings.Fields("true True TRUE y Y yes Yes YES on On ON"); slices.Contains(yes, value) {
		return yes
	}
	return strings.Fields("false False FALSE n N no No NO off Off OFF")
}

// withCanonicalBooleans returns a copy of the entries in which the Boolean keys are true or false.
func withCanonicalBooleans(entries []Entry, booleanKeys []string) []Entry {
	return lists.Map(entries, func(e Entry) Entry {
		if slices.Contains(booleanKeys, e.Path) {
			e.Value, e.IsBoolean = booleanSpellings(e.Value)[0], true
		}
		return e
	})
}

// AsRecorded returns the entry with the spelling that has this hash, if there is one. Commit 29eeabcb recorded Booleans as written.
func (e Entry) AsRecorded(hash string) Entry {
	if !e.IsBoolean {
		return e
	}
	for _, spelling := range booleanSpellings(e.Value) {
		if recorded := (Entry{Path: e.Path, Value: spelling}); recorded.Hash() == hash {
			return recorded
		}
	}
	return e
}

// HasDigest reports whether a recorded digest, with the hashes of its entries, is that of the same values.
func (s *Source) HasDigest(digest string, hashes map[string]string) bool {
	return digest == s.Digest || digest != "" && digest == s.LiteralDigest ||
		digest == digestOf(lists.Map(s.Entries, func(e Entry) Entry { return e.AsRecorded(hashes[e.Path]) }))
}
