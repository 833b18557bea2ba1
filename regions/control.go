package regions

import (
	"fmt"
	"time"
)

// Control is what people told runs through a cluster. If clusters differ, Votes.Hear decides what counts.
type Control struct {
	Pause *Pause `json:"pause,omitempty"`
	// Approved has the run that may take down replicas of a region, by region, if rollout.approve requires approval.
	Approved map[string]string `json:"approved,omitempty"`
}

// Pause tells runs not to take down or add any replica, or to continue.
type Pause struct {
	On bool      `json:"on"`
	By string    `json:"by"` // for people
	At time.Time `json:"at"`

	// Over says which clusters know that the pause is over, if too few do (Votes.Hear). It is never recorded.
	Over string `json:"-"`
}

// word identifies what was said, so that it can be compared.
func (p *Pause) word() string { return p.By + " " + p.At.UTC().Format(time.RFC3339Nano) }

// IsZero reports whether nobody has said anything.
func (c Control) IsZero() bool { return c.Pause == nil && len(c.Approved) == 0 }

// Reason says who paused all runs, and since when.
func (p Pause) Reason() string {
	reason := fmt.Sprintf("%s paused all runs at %s", p.By, p.At.UTC().Format(time.RFC3339))
	if p.Over != "" {
		reason += ". The pause still applies, because `quorate resume` is recorded only in " + p.Over +
			". To end the pause, repeat that command when a majority of clusters are reachable"
	}
	return reason
}

// Paused returns the pause that is in force, or nil if there is none.
func Paused(states []ClusterState) *Pause {
	var newest *Pause
	for _, s := range states {
		if p := s.Record.Control.Pause; p != nil && (newest == nil || p.At.After(newest.At)) {
			newest = p
		}
	}
	if newest == nil || !newest.On {
		return nil
	}
	return newest
}

// Approved reports whether somebody has allowed a run to continue in a region.
func Approved(states []ClusterState, region, run string) bool {
	for _, s := range states {
		if s.Record.Control.Approved[region] == run {
			return true
		}
	}
	return false
}
