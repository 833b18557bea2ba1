package drill

import (
	"time"

	"quorate.dev/quorate/regions"
)

// Deprecated: Use [ProbeReport].
type Account = ProbeReport

// Deprecated: Use [SkippedProbeTime].
func Blind(samples []Sample, interval time.Duration) time.Duration {
	return SkippedProbeTime(samples, interval)
}

// Deprecated: Use [Measurements].
type Finding = Measurements

// Deprecated: Use [MaxDowntime].
func Gap(reports []ProbeReport, at Timeline) (time.Duration, bool) { return MaxDowntime(reports, at) }

// Deprecated: Use [Evaluate].
func Judge(objectives Objectives, f Measurements) (Verdict, []string) { return Evaluate(objectives, f) }

// Deprecated: Use [NewProbeReport].
func NewAccount(probe, from string, interval time.Duration, samples []Sample) ProbeReport {
	return NewProbeReport(probe, from, interval, samples)
}

// Deprecated: Use [Outage.MinDuration].
func (o Outage) Least() time.Duration { return o.MinDuration() }

// Deprecated: Use [Outage.MaxDuration].
func (o Outage) Most() (time.Duration, bool) { return o.MaxDuration() }

// Deprecated: Use [FindOutages].
func Outages(samples []Sample) []Outage { return FindOutages(samples) }

// Deprecated: Use [ProbeFunc].
type Question = ProbeFunc

// Deprecated: Use [MeasureRecovery].
func Recovered(reports []ProbeReport, at Timeline) Recovery { return MeasureRecovery(reports, at) }

// Deprecated: Use [Sample.Succeeded].
func (s Sample) Answered() bool { return s.Succeeded() }

// Deprecated: Use [FormatSummary].
func Sentence(d regions.DrillRecord, n regions.DrillNote) string { return FormatSummary(d, n) }

// Deprecated: Use [Timeline].
type Times = Timeline

// Deprecated: Use [ProbeSkippedError].
type Unasked = ProbeSkippedError

// Deprecated: Use [MeasurementResolution].
func Unseen(samples []Sample) time.Duration { return MeasurementResolution(samples) }

// Deprecated: Use [WriteAudit].
type Writes = WriteAudit
