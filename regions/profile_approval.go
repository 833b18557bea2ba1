package regions

import (
	"errors"
	"strings"

	"quorate.dev/quorate/internal/profiles"
)

// ErrProfileNotApproved is the cause of an error for a command that did not run, because its profile comes from a directory and the
// cluster's state ConfigMap does not record that profile's digest.
var ErrProfileNotApproved = errors.New("the profile is not approved in this cluster")

// profileApprovalVersion is the format version of a ProfileApproval. Another major version approves nothing.
const profileApprovalVersion = "1.0"

// ProfileApproval is the directory profile whose commands a user has allowed to run in one cluster. It says nothing about other clusters.
type ProfileApproval struct {
	FormatVersion string `json:"format_version"`
	Digest        string `json:"digest"`
	// Entries has a hash of each value by its key path, so that a plan can show which ones have changed.
	Entries map[string]string `json:"entries"`
}

// NewProfileApproval returns the record that approves a profile.
func NewProfileApproval(profile *profiles.Source) *ProfileApproval {
	approval := &ProfileApproval{FormatVersion: profileApprovalVersion, Digest: profile.Digest, Entries: map[string]string{}}
	for _, e := range profile.Entries {
		approval.Entries[e.Path] = e.Hash()
	}
	return approval
}

// Approves reports whether a profile's commands may run. A built-in profile, whose source is nil, needs no approval.
func (a *ProfileApproval) Approves(profile *profiles.Source) bool {
	return profile == nil || a != nil && strings.HasPrefix(a.FormatVersion, "1.") && profile.HasDigest(a.Digest, a.Entries)
}
