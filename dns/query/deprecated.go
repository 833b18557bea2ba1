package query

import (
	"context"
	"net"
	"net/netip"
)

// Deprecated: Use [Answer.VerifyAddresses].
func (a Answer) Prove(wanted ...netip.Addr) error { return a.VerifyAddresses(wanted...) }

// Deprecated: Use [DefaultAttemptTimeout].
const DefaultAttempt = DefaultAttemptTimeout

// Deprecated: Use [VerifyAuthoritativeOver].
func SpeaksForOver(ctx context.Context, stream net.Conn, zone string) error {
	return VerifyAuthoritativeOver(ctx, stream, zone)
}
