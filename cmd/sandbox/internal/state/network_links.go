package state

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// NetworkLink sets the latency and bandwidth between two sides, each a cluster or a client host.
type NetworkLink struct {
	A         string        `json:"a"`
	B         string        `json:"b"`
	RTT       time.Duration `json:"rtt_ns"`                    // each direction adds half
	Bandwidth Bandwidth     `json:"bandwidth_bits_per_second"` // in each direction
}

// FindLink returns the link between a and b, in either order. If there is none, the result has no latency and no bandwidth limit.
func (s *Spec) FindLink(a, b string) NetworkLink {
	for _, link := range s.Links {
		if (link.A == a && link.B == b) || (link.A == b && link.B == a) {
			return link
		}
	}
	return NetworkLink{A: a, B: b}
}

// SetLink replaces the link between the same sides. A link with no latency and no bandwidth limit is removed.
func (s *Spec) SetLink(link NetworkLink) {
	previous := s.FindLink(link.A, link.B)
	s.Links = slices.DeleteFunc(s.Links, func(other NetworkLink) bool { return other == previous })
	if link.RTT != 0 || link.Bandwidth != 0 {
		s.Links = append(s.Links, link)
	}
	slices.SortFunc(s.Links, func(x, y NetworkLink) int { return slices.Compare([]string{x.A, x.B}, []string{y.A, y.B}) })
}

// Bandwidth is a rate in bits per second. Zero means unlimited. A pointer to it is a command-line flag value.
type Bandwidth int64

// The units of a Bandwidth are decimal, as in tc(8).
const (
	kbit Bandwidth = 1e3
	mbit Bandwidth = 1e6
	gbit Bandwidth = 1e9
)

const unlimitedBandwidth = "unlimited"

// Set parses a rate from 1kbit to 100gbit, such as 2.5mbit. "unlimited" and "0" mean no limit.
func (b *Bandwidth) Set(text string) error {
	if text == unlimitedBandwidth || text == "0" {
		*b = 0
		return nil
	}
	for suffix, unit := range map[string]Bandwidth{"kbit": kbit, "mbit": mbit, "gbit": gbit} {
		digits, hasSuffix := strings.CutSuffix(strings.ToLower(text), suffix)
		number, err := strconv.ParseFloat(digits, 64)
		if rate := number * float64(unit); hasSuffix && err == nil && rate >= float64(kbit) && rate <= float64(100*gbit) {
			*b = Bandwidth(math.Round(rate))
			return nil
		}
	}
	return fmt.Errorf("use a rate from 1kbit to 100gbit, such as 100mbit, or %q", unlimitedBandwidth)
}

// String returns the rate in the syntax of Set.
func (b Bandwidth) String() string {
	unit, suffix := kbit, "kbit"
	switch {
	case b == 0:
		return unlimitedBandwidth
	case b >= gbit:
		unit, suffix = gbit, "gbit"
	case b >= mbit:
		unit, suffix = mbit, "mbit"
	}
	return strconv.FormatFloat(float64(b)/float64(unit), 'f', -1, 64) + suffix
}

// Type names the flag's value in the help text.
func (Bandwidth) Type() string { return "rate" }
