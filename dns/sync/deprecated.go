package sync

// Deprecated: Use [DefaultAttemptTimeout].
const DefaultAttempt = DefaultAttemptTimeout

// Deprecated: Use [DefaultClusterPollInterval].
const DefaultPatience = DefaultClusterPollInterval

// Deprecated: Use [DefaultConflictDelay].
const DefaultSettle = DefaultConflictDelay

// Deprecated: Use [LeaseElector].
type Elected = LeaseElector

// Deprecated: Use [EventStoppedLeading].
const Ends = EventStoppedLeading

// Deprecated: Use [LeaseCluster].
type Home = LeaseCluster

// Deprecated: Use [EventLeaseClusterRecovered].
const HomeBack = EventLeaseClusterRecovered

// Deprecated: Use [EventLeaseClusterUnreachable].
const HomeLost = EventLeaseClusterUnreachable

// Deprecated: Use [EventStartedLeading].
const Leads = EventStartedLeading

// Deprecated: Use [ObservedZones].
type Reading = ObservedZones

// Deprecated: Use [EventCampaigning].
const Runs = EventCampaigning

// Deprecated: Use [EventStandby].
const StandsBy = EventStandby

// Deprecated: Use [ElectionEvent].
type Turn = ElectionEvent

// Deprecated: Use [Writer.OutOfSyncServers].
func (w *Writer) Unsettled() []string { return w.OutOfSyncServers() }

// Deprecated: Use [ZonePlan.ExceedsDeleteCap].
func (p ZonePlan) Refused() bool { return p.ExceedsDeleteCap() }
