// Package servers runs real DNS servers on loopback for tests: BIND, Knot, PowerDNS, NSD, Unbound and CoreDNS. Each runs as the current
// user, in its own directory, on a port above 10000, and is stopped by process ID.
//
// Tests are skipped unless QUORATE_NAMESERVERS=1. If it is set, a missing server fails the test. Servers are found in PATH (see
// `.ci/packages names`), and CoreDNS at QUORATE_COREDNS.
//
// Begin with Start, StartSecondary and StartResolver in start.go.
package servers
