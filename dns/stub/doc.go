// Package stub edits the stub domain entry that routes a deployment's DNS zone in a cluster's DNS configuration: the Corefile, AKS's
// coredns-custom, the EKS add-on's values, or kube-dns's stubDomains. All other bytes are preserved. For other platforms it generates the
// configuration to apply manually.
//
// An entry either forwards the zone to an authoritative DNS server (Delegation), or chains the clusters' DNS servers (Chain), so that
// each serves its own replicas and forwards the other names.
//
// Start with Plan. The package does no I/O.
package stub
