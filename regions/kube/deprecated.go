package kube

import "context"

// AuthorityScope is an alias of DNSServerScope.
//
// Deprecated: Use [DNSServerScope].
type AuthorityScope = NameServerScope

// AuthorityPod is an alias of DNSServerPod.
//
// Deprecated: Use [DNSServerPod].
type AuthorityPod = NameServerPod

// ReadyAuthorities calls ReadyDNSServers.
//
// Deprecated: Use ReadyDNSServers.
func (n nameServers) ReadyAuthorities(ctx context.Context, scope Scope) ([]NameServerPod, error) {
	return n.ReadyNameServers(ctx, scope)
}
