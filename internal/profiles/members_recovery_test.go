package profiles_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
)

func etcdRecoveryHooks(t *testing.T) profiles.Recovery {
	t.Helper()
	profile, err := profiles.Load("etcd", profiles.ConnectionOptions{AdvertisedScheme: "http"})
	assert.NilError(t, err)
	return *profile.Members.Recovery
}

func TestMinVersionForDegradedAdd(t *testing.T) {
	t.Parallel()
	how := etcdRecoveryHooks(t)
	for version, want := range map[string]string{
		"v3.4.37": "v3.5.30", "v3.4": "v3.5.30", "v3.5.29": "v3.5.30", "v3.6.10": "v3.6.11", "v3.7.0-alpha.0": "v3.7.0-beta.0",
		"v3.5.30": "", "v3.6.11": "", "v3.7": "", "v3.7.3": "", "v3.8.0": "", "v3.6": "unknown", "": "unknown",
	} {
		got, known := how.MinVersionForDegradedAdd(version)
		if !known {
			got = "unknown"
		}
		assert.Equal(t, got, want, version)
	}
}

// etcd 3.7 separates the fields with one or two spaces, and no version prints a member ID of 0.
func TestCorruptMembers(t *testing.T) {
	t.Parallel()
	how := etcdRecoveryHooks(t)
	ids, unidentified := how.CorruptMembers("memberID:7 alarm:NOSPACE \nmemberID:9 alarm:CORRUPT \nmemberID:8  alarm:CORRUPT\n")
	assert.DeepEqual(t, ids, []string{"8", "9"})
	assert.Assert(t, !unidentified)
	ids, unidentified = how.CorruptMembers("alarm:CORRUPT \n")
	assert.Assert(t, len(ids) == 0 && unidentified)
}
