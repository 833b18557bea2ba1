// Package survival calculates fault tolerance: given the locations of a database's members and the way it places its voters, which
// node, zone and region failures it tolerates, and with what quorum margin.
//
// Start with Layout in layout.go, which defines the quorum models and the notation. voter_placement.go has the arithmetic, and
// replication.go and constraints.go apply the system ranges and the replication rules that a database reports.
//
// The package is pure and imports no other package of this module. Package regions builds layouts from topologies and observed
// clusters.
package survival
