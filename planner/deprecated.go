package planner

import "quorate.dev/quorate/regions"

// NoAuthority is an alias of MissingDNSServerRefusal.
//
// Deprecated: Use [MissingDNSServerRefusal].
func NoAuthority(t *regions.Topology) (Refusal, bool) { return NoNameServer(t) }
