package regions

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

// legacyTopologyHistory returns an unredacted history in the format of commit 15f7125.
func legacyTopologyHistory(t *testing.T, texts ...string) TopologyHistory {
	t.Helper()
	type entry struct {
		ID   string `json:"id"`
		Text string `json:"text"`
		More int    `json:"more"` // a field from a newer version
	}
	var entries []entry
	for _, text := range texts {
		entries = append(entries, entry{sha256Digest(text), text, 7})
	}
	document, err := json.Marshal(map[string]any{"format_version": "1.0", "topologies": entries})
	assert.NilError(t, err)
	var out bytes.Buffer
	writer := gzip.NewWriter(&out)
	_, err = writer.Write(document)
	assert.NilError(t, err)
	assert.NilError(t, writer.Close())
	return TopologyHistory(out.String())
}

func mustDecompressHistory(t *testing.T, kept TopologyHistory) string {
	t.Helper()
	reader, err := gzip.NewReader(strings.NewReader(string(kept)))
	assert.NilError(t, err)
	text, err := io.ReadAll(reader)
	assert.NilError(t, err)
	return string(text)
}

// Both new and legacy entries are redacted, and recorded runs still find their topologies.
func TestTopologyHistoryRedactsSecrets(t *testing.T) {
	t.Parallel()
	secret, plain := topologyWithPatches(t, secretPatchYAML("a", testPassword), secretPatchYAML("b", testPassword)), topologyByVersion(t)(1)
	for name, next := range map[string]string{
		"one with secrets": topologyWithPatches(t, secretPatchYAML("c", testPassword), secretPatchYAML("d", testPassword)),
		"one without":      topologyByVersion(t)(2), "the same": secret,
		"none": "",
	} {
		before := legacyTopologyHistory(t, secret, plain)
		assert.Assert(t, strings.Contains(mustDecompressHistory(t, before), testPassword))
		after, err := before.WithTopology(next)
		assert.NilError(t, err)
		document := mustDecompressHistory(t, after)
		assert.Assert(t, !strings.Contains(document, testPassword), "%s: %s", name, document)
		assert.Equal(t, strings.Count(document, `"more": 7`), 2, "%s: fields added by a later version were dropped: %s", name, document)
		assert.Equal(t, after.TextByID(sha256Digest(plain)), plain, name)
		assert.Equal(t, strings.Count(document, `"id"`), map[bool]int{true: 2, false: 3}[next == ""], name)
		if next != "" {
			redacted, _, err := RedactSecrets(next)
			assert.NilError(t, err)
			assert.Equal(t, after.TextByID(TopologyID(next)), redacted, name)
			assert.Equal(t, TopologyID(next), TopologyID(redacted), name)
		}
		again, err := after.WithTopology(next)
		assert.NilError(t, err)
		assert.Equal(t, again, after, "%s: the second pass made changes", name)

		redacted, _, err := RedactSecrets(secret)
		assert.NilError(t, err)
		assert.Equal(t, recordedTopologyText([]ClusterState{{Cluster: "one", Stored: StateConfigMap{Topologies: after}}},
			sha256Digest(secret)), redacted, name)
	}
}

// The ID cannot verify an entry that was redacted later, so the majority decides. Tampered text is ignored.
func TestRedactedLegacyTopologyNeedsMajority(t *testing.T) {
	t.Parallel()
	text := topologyWithPatches(t, secretPatchYAML("a", testPassword), secretPatchYAML("b", testPassword))
	id := sha256Digest(text)
	clean, err := legacyTopologyHistory(t, text).WithTopology("")
	assert.NilError(t, err)
	redacted, _, err := RedactSecrets(text)
	assert.NilError(t, err)
	forged := func(edit func(*topologyEntry)) TopologyHistory {
		entry := topologyEntry{ID: id, Text: strings.ReplaceAll(redacted, "cockroachdb/cockroach", "evil/cockroach")}
		edit(&entry)
		data, err := json.Marshal(entry)
		assert.NilError(t, err)
		out, err := compressTopologies(versionedList{
			listKey: "topologies", fields: map[string]json.RawMessage{"format_version": json.RawMessage(`"1.0"`)},
			entries: []json.RawMessage{data},
		})
		assert.NilError(t, err)
		return out
	}
	sealed := forged(func(k *topologyEntry) { k.Clean = sha256Digest(k.Text) })
	damaged := forged(func(k *topologyEntry) { k.Clean = sha256Digest(redacted) })
	for name, c := range map[string]struct {
		kept []TopologyHistory
		want string
	}{
		"one":                       {[]TopologyHistory{clean}, redacted},
		"one that is damaged":       {[]TopologyHistory{damaged}, ""},
		"one that is changed first": {[]TopologyHistory{sealed, clean, clean}, redacted},
		"as many changed as not":    {[]TopologyHistory{sealed, clean}, ""},
		"one that was added since":  {[]TopologyHistory{"", "", clean}, redacted},
	} {
		var states []ClusterState
		for _, k := range c.kept {
			states = append(states, ClusterState{Stored: StateConfigMap{Topologies: k}})
		}
		assert.Equal(t, recordedTopologyText(states, id), c.want, name)
	}
	p := historyBuilder{t: t}
	run := p.addRun(text, OutcomeDone, "")
	assert.Equal(t, TopologyOfRun(p.clusterStates(), run, time.Unix(100, 0)), redacted)
}
