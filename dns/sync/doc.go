// Package sync publishes DNS records to external DNS servers. It reads their zones, compares them with the desired records
// ([dns.Reconcile]) and writes the difference. Start with Read, ObservedZones.Plan and Apply in target.go, which do this once; a Writer
// does it continuously.
//
// The package does I/O only through interfaces: Source, [dns.Provider] and Elector. Concurrent writers are safe, because every change is
// conditional on the observed records (RFC 2136 §2.4), and a conflict causes a re-read.
package sync
