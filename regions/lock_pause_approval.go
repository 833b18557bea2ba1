package regions

import (
	"fmt"
	"slices"
	"time"
)

// RunControl holds the pause and the approvals that users stored in a cluster. If clusters disagree, StateQuorum.MajorityView decides.
type RunControl struct {
	Pause *Pause `json:"pause,omitempty"`
	// Approved maps a region in rollout.approve to the run that may disrupt its replicas.
	Approved map[string]string `json:"approved,omitempty"`
}

// Pause stops runs from taking down or adding replicas, or resumes them.
type Pause struct {
	On bool      `json:"on"`
	By string    `json:"by"` // who paused or resumed, for display
	At time.Time `json:"at"`

	// Over lists the clusters that recorded the resume, if they are not a majority (StateQuorum.MajorityView). It is never stored.
	Over string `json:"-"`
}

// voteKey identifies the pause or resume when clusters are compared.
func (p *Pause) voteKey() string { return p.By + " " + p.At.UTC().Format(time.RFC3339Nano) }

// IsZero reports whether there is no pause and no approval.
func (c RunControl) IsZero() bool { return c.Pause == nil && len(c.Approved) == 0 }

// Reason describes who paused all runs, and when.
func (p Pause) Reason() string {
	reason := fmt.Sprintf("%s paused all runs at %s", p.By, p.At.UTC().Format(time.RFC3339))
	if p.Over != "" {
		reason += ". The pause still applies, because `quorate resume` is recorded only in " + p.Over +
			". To end the pause, repeat that command when a majority of clusters are reachable"
	}
	return reason
}

// ActivePause returns the pause that is in effect, or nil.
func ActivePause(states []ClusterState) *Pause {
	var newest *Pause
	for _, s := range states {
		if p := s.Stored.Control.Pause; p != nil && (newest == nil || p.At.After(newest.At)) {
			newest = p
		}
	}
	if newest == nil || !newest.On {
		return nil
	}
	return newest
}

// IsRegionApproved reports whether a user has approved the run for a region.
func IsRegionApproved(states []ClusterState, region, run string) bool {
	return slices.ContainsFunc(states, func(s ClusterState) bool { return s.Stored.Control.Approved[region] == run })
}
