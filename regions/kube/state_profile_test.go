package kube

import (
	"log/slog"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

func TestStateRoundTripsProfileApproval(t *testing.T) {
	t.Parallel()
	const stored = `{
 "format_version": "1.0",
 "digest": "sha256:0123",
 "entries": {
  "name": "hash"
 }
}`
	want := &regions.ProfileApproval{FormatVersion: "1.0", Digest: "sha256:0123", Entries: map[string]string{"name": "hash"}}
	data, err := encodeState(regions.StateConfigMap{Profile: want}, nil)
	assert.NilError(t, err)
	assert.Equal(t, data["profile.json"], stored)

	profile := &profiles.Source{Digest: want.Digest}
	for text, approves := range map[string]bool{
		stored: true,
		"":     false,
		`{"format_version": "1.0", "digest": "sha256:4567"}`:               false,
		`{"format_version": "2.0", "digest": "sha256:0123"}`:               false,
		`{"format_version": "1.0", "digest": "sha256:0123", "entries": 1}`: false,
	} {
		state, err := stateStore{&connection{name: "use1", log: slog.New(slog.DiscardHandler)}}.decodeState(
			&corev1.ConfigMap{Data: map[string]string{"profile.json": text}})
		assert.NilError(t, err)
		assert.Equal(t, state.Profile.Approves(profile), approves, text)
	}
}
