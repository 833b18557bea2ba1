package hooks

import (
	"time"
)

// Deprecated: Use [PeerAddressHooks.MemberName].
func (a PeerAddressHooks) Name(host string, port int) string { return a.MemberName(host, port) }

// Deprecated: Use [PeerAddressHooks.DesiredAddress].
func (a PeerAddressHooks) Wanted(host string, port int) string { return a.DesiredAddress(host, port) }

// Deprecated: Use [WriteLossAudit.ParseWrittenNumbers].
func (a WriteLossAudit) Numbers(output string) (map[int]bool, error) {
	return a.ParseWrittenNumbers(output)
}

// Deprecated: Use [Finalization.MaxDuration].
func (f Finalization) LastsDuration() time.Duration { return f.MaxDuration() }

// Deprecated: Use [HealthCheck.AllowingQuotaAlarm].
func (g HealthCheck) WhileFull() HealthCheck { return g.AllowingQuotaAlarm() }

// Deprecated: Use [Hook.IsAlreadyDone].
func (h Hook) Done(output string) bool { return h.IsAlreadyDone(output) }

// Deprecated: Use [Members.ParseRemainingCopies].
func (m Members) CopiesLeft(stdout string) (int, bool) { return m.ParseRemainingCopies(stdout) }

// Deprecated: Use [Members.ListEntry].
func (m Members) Entry(host string, port int) string { return m.ListEntry(host, port) }

// Deprecated: Use [Members.IsRetryable].
func (m Members) Later(output string) bool { return m.IsRetryable(output) }

// Deprecated: Use [Members.InitialMembers].
func (m Members) Listed(podTemplate map[string]any) ([]string, bool) {
	return m.InitialMembers(podTemplate)
}

// Deprecated: Use [FinalizationBlocker.WarningsForResult].
func (o FinalizationBlocker) Answer(stdout string, err error, away ...string) []string {
	return o.WarningsForResult(stdout, err, away...)
}

// Deprecated: Use [FinalizationBlocker.ParseWarnings].
func (o FinalizationBlocker) Found(stdout string, away ...string) []string {
	return o.ParseWarnings(stdout, away...)
}

// Deprecated: Use [EnvFlagConflict.ConflictingFlag].
func (s *EnvFlagConflict) Flag(stderr string) string { return s.ConflictingFlag(stderr) }

// Deprecated: Use [EnvFlagConflict.RemoveFlag].
func (s *EnvFlagConflict) Without(argv []string, flag string) ([]string, bool) {
	return s.RemoveFlag(argv, flag)
}

// Deprecated: Use [HealthTable.ExpectedKey].
func (t HealthTable) Expected(host string, port int) string { return t.ExpectedKey(host, port) }
