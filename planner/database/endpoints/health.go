package endpoints

import (
	"cmp"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// State is whether applications can use a cluster's endpoint.
type State string

// The states.
const (
	Up        State = "up"
	Degraded  State = "degraded"  // writes pass, but a proxy is missing or has rejected its configuration
	Down      State = "down"      // no proxy is ready, or one has no route to the leader
	Unknown   State = "unknown"   // a query failed
	Unchecked State = "unchecked" // all proxies are ready, and none was queried
)

// States lists all states.
func States() []State { return []State{Up, Degraded, Down, Unknown, Unchecked} }

// Health describes a cluster's endpoint.
type Health struct {
	State   State  `json:"state"`
	Ready   int    `json:"ready"`
	Desired int    `json:"desired"`
	Problem string `json:"problem,omitempty"`
}

// Check judges a cluster's proxies by their worst. query returns a pod's Report, and may be nil.
func Check(proxies regions.ProxiesState, query func(pod string) (string, error)) Health {
	h := Health{State: Up, Ready: len(proxies.Ready), Desired: proxies.Desired}
	switch {
	case h.Ready == 0:
		h.State, h.Problem = Down, "no proxy is ready ("+cmp.Or(proxies.Pending, "the Deployment has no replicas")+")"
	case h.Ready < h.Desired:
		h.State, h.Problem = Degraded, cmp.Or(proxies.Pending, "a proxy is not ready")
	case query == nil:
		h.State = Unchecked
	}
	for _, pod := range proxies.Ready {
		if query == nil {
			break
		}
		switch report, err := Read(query(pod)); {
		case err != nil:
			h.State, h.Problem = Unknown, "cannot query proxy "+pod+": "+texts.SafeLine(err.Error())
		case report.Writes == "":
			h.State, h.Problem = Down, "proxy "+pod+" finds no leader"
			return h
		case report.Rejected != "" && h.State == Up:
			h.State, h.Problem = Degraded, "proxy "+pod+" has rejected its configuration, and cannot restart with it: "+report.Reason
		}
	}
	return h
}
