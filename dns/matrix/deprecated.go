package matrix

import (
	"context"
	"time"
)

// Deprecated: Use [WrapQueryFailed].
func CannotAsk(err error) error { return WrapQueryFailed(err) }

// Deprecated: Use [LookupReport.HasResults].
func (d LookupReport) Asked() bool { return d.HasResults() }

// Deprecated: Use [LookupReport.HasFailures].
func (d LookupReport) Wrong() bool { return d.HasFailures() }

// Deprecated: Use [ErrQueryFailed].
var ErrCannotAsk = ErrQueryFailed

// Deprecated: Use [KindAddress].
const ForAddresses = KindAddress

// Deprecated: Use [KindSRV].
const ForServices = KindSRV

// Deprecated: Use [FailedLookup].
type Hole = FailedLookup

// Deprecated: Use [Matrix.RestrictToAddresses].
func (m *Matrix) AddressesAlone() { m.RestrictToAddresses() }

// Deprecated: Use [Matrix.RunLookups].
func (m *Matrix) Ask(ctx context.Context, now func() time.Time, timeout time.Duration) error {
	return m.RunLookups(ctx, now, timeout)
}

// Deprecated: Use [Matrix.DescribeWait].
func (m *Matrix) Awaits(timeout time.Duration) string { return m.DescribeWait(timeout) }

// Deprecated: Use [Matrix.SetUnreachableClusters].
func (m *Matrix) Unread(clusters map[string]string) { m.SetUnreachableClusters(clusters) }

// Deprecated: Use [Question.AddFilteredAddresses].
func (q Question) SeenBy(podIPs, got []string) []string { return q.AddFilteredAddresses(podIPs, got) }

// Deprecated: Use [VantagePoint].
type Vantage = VantagePoint

// Deprecated: Use [LookupReport].
type Document = LookupReport
