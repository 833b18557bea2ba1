package regions

import (
	"iter"
	"time"
)

// Evacuation records that a cluster was evacuated or restored.
type Evacuation struct {
	On bool      `json:"on"`
	By string    `json:"by"` // the run that recorded it
	At time.Time `json:"at"`
	// Until is when the evacuation expires, as that of a drill does; zero means never.
	Until time.Time `json:"until,omitzero"`

	// Unconfirmed describes which clusters recorded the evacuation, if they are not a majority (StateQuorum.MajorityView). It is never
	// stored.
	Unconfirmed string `json:"-"`
}

// voteKey identifies the evacuation when clusters are compared. It is empty if the cluster is not evacuated.
func (e Evacuation) voteKey() string {
	if !e.On {
		return ""
	}
	return e.By + " " + e.Until.UTC().Format(time.RFC3339Nano)
}

// ActiveEvacuation returns a cluster's newest evacuation entry, and whether it is in effect. The entries can differ if a cluster was
// unreachable for a time.
func ActiveEvacuation(cluster string, now time.Time, records iter.Seq[map[string]Evacuation]) (Evacuation, bool) {
	var newest Evacuation
	for record := range records {
		if e, recorded := record[cluster]; recorded && e.At.After(newest.At) {
			newest = e
		}
	}
	return newest, newest.On && (newest.Until.IsZero() || now.Before(newest.Until))
}
