package kube

import "context"

// AuthorityScope is NameServerScope.
//
// Deprecated: use NameServerScope.
type AuthorityScope = NameServerScope

// AuthorityPod is NameServerPod.
//
// Deprecated: use NameServerPod.
type AuthorityPod = NameServerPod

// ReadyAuthorities is ReadyNameServers.
//
// Deprecated: use ReadyNameServers.
func (n nameServers) ReadyAuthorities(ctx context.Context, scope Scope) ([]NameServerPod, error) {
	return n.ReadyNameServers(ctx, scope)
}
