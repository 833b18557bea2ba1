// Package drains has the rules by which node drains and runs share the deployment lock, and the state of the eviction webhook
// (docs/decisions/drains-and-schedules.md).
package drains

import (
	"cmp"
	"strings"
	"time"
)

const (
	// AdmissionWindow is how long an admitted eviction can still happen. The API server cancels a create request after 34 seconds.
	AdmissionWindow = time.Minute
	// LeaseDuration outlasts AdmissionWindow, so that the Leases of a crashed webhook still reserve what it has admitted.
	LeaseDuration = 90 * time.Second
	// MaxChecks limits how long a drain holds the lock before it admits the eviction.
	MaxChecks = 2 * time.Minute
	// MaxTurn is the longest that a drain can keep a run from the lock, even if it crashes at the end.
	MaxTurn = MaxChecks + AdmissionWindow + LeaseDuration + 30*time.Second
	// runHeadStart is how long a drain leaves a free Lease to a waiting run, which tries every second.
	runHeadStart = 2 * time.Second
	// offerWindow is how long a drain has to accept a run's offer.
	offerWindow = 15 * time.Second
)

// Offer is the Drain of a Lease that its run has offered, and no drain has taken. It is also the prefix of every drain's identity.
const Offer = "drain:"

// IsDrain reports whether an identity is that of a drain's turn, and not of a run.
func IsDrain(identity string) bool { return strings.HasPrefix(identity, Offer) && identity != Offer }

// Holder is a Lease's holderIdentity: RUN, drain:ID, or RUN+drain:ID while a run has lent the Lease. A lent Lease keeps the run's name, so
// that other runs still find it locked, and the run can tell that none has held it in between.
type Holder struct{ Run, Drain string }

// ParseHolder accepts any text.
func ParseHolder(identity string) Holder {
	run, drain, found := strings.Cut(identity, Offer)
	if !found {
		return Holder{Run: identity}
	}
	return Holder{strings.TrimSuffix(run, "+"), Offer + drain}
}

func (h Holder) String() string {
	if h.Run != "" && h.Drain != "" {
		return h.Run + "+" + h.Drain
	}
	return h.Owner()
}

// Owner returns the run, if there is one, and otherwise the drain.
func (h Holder) Owner() string { return cmp.Or(h.Run, h.Drain) }

// Includes reports whether the identity holds the Lease, or has lent it.
func (h Holder) Includes(identity string) bool {
	return identity != "" && (h.Run == identity || h.Drain == identity)
}

// Acquire returns the holder with which taker acquires or renews the Lease, and for how long it must first have seen the Lease unchanged.
// duration is that of the Lease. ended is a run that is known to have exited, or "".
func (h Holder) Acquire(taker, ended string, duration time.Duration) (Holder, time.Duration) {
	if IsDrain(taker) {
		return h.acquireForDrain(taker, duration)
	}
	switch next := (Holder{Run: taker}); {
	case IsDrain(h.Drain), h.Run != "" && h.Run != taker && h.Run != ended:
		return next, duration
	case h.Drain == Offer:
		return next, offerWindow
	default:
		return next, 0
	}
}

func (h Holder) acquireForDrain(taker string, duration time.Duration) (Holder, time.Duration) {
	switch {
	case h.Drain == taker, h.Drain == Offer:
		return Holder{h.Run, taker}, 0
	case h.Drain != "":
		return Holder{h.Run, taker}, duration
	case h.Run != "":
		return Holder{Drain: taker}, duration
	}
	return Holder{Drain: taker}, runHeadStart
}

// Release returns the holder without the identity. A drain returns a lent Lease to its run, and keeps one whose run has finished.
func (h Holder) Release(identity string) Holder {
	switch {
	case h.Drain == identity:
		return Holder{Run: h.Run}
	case IsDrain(h.Drain):
		return Holder{Drain: h.Drain}
	}
	return Holder{}
}
