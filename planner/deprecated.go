package planner

import "quorate.dev/quorate/regions"

// NoAuthority is the former name of NoNameServer.
//
// Deprecated: use NoNameServer.
func NoAuthority(t *regions.Topology) (Refusal, bool) { return NoNameServer(t) }
