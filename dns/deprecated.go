package dns

import (
	"quorate.dev/quorate/regions"
)

// Deprecated: Use [AnswerMatches].
func AnsweredRightly[T comparable](got, want []T) bool { return AnswerMatches[T](got, want) }

// Deprecated: Use [ChangeSet.CoversName].
func (s ChangeSet) Belongs(name string) bool { return s.CoversName(name) }

// Deprecated: Use [ExternalEdit].
type Edit = ExternalEdit

// Deprecated: Use [PreserveUnreadClusters].
func KeepUnread(changes []Change, zone string, names []Name, actual []RecordSet, unread ...string) []Change {
	return PreserveUnreadClusters(changes, zone, names, actual, unread...)
}

// Deprecated: Use [MaxRecordsPerSet].
const MaxSet = MaxRecordsPerSet

// Deprecated: Use [ResolvesToPod].
func NamesPod(answer, pod []string) bool { return ResolvesToPod(answer, pod) }

// Deprecated: Use [JoinErrorsOnOneLine].
func OneLine(errs []error) string { return JoinErrorsOnOneLine(errs) }

// Deprecated: Use [OutsideZoneError].
type OutsideError = OutsideZoneError

// Deprecated: Use [ConcurrentUpdateError].
type OvertakenError = ConcurrentUpdateError

// Deprecated: Use [OwnershipRecordName].
func OwnerName(name string) string { return OwnershipRecordName(name) }

// Deprecated: Use [OwnershipTTL].
const OwnerTTL = OwnershipTTL

// Deprecated: Use [ReverseRecordSets].
func Reverse(sets []RecordSet, zone string, reverseZones []string) map[string][]RecordSet {
	return ReverseRecordSets(sets, zone, reverseZones)
}

// Deprecated: Use [SeedName].
func SlotName(zone string, i int) string { return SeedName(zone, i) }

// Deprecated: Use [Snapshot.RelevantTo].
func (s Snapshot) Near(w DesiredZone) Snapshot { return s.RelevantTo(w) }

// Deprecated: Use [DesiredZone].
type Wanted = DesiredZone

// Deprecated: Use [DesiredZone.UnknownSRVTargets].
func (w DesiredZone) Discovered(actual Snapshot) []string { return w.UnknownSRVTargets(actual) }

// Deprecated: Use [DesiredZone.ForReverseZones].
func (w DesiredZone) InReverse(zones []string) map[string]DesiredZone {
	return w.ForReverseZones(zones)
}

// Deprecated: Use [NewDesiredZone].
func WantedOf(t *regions.Topology, seeds []regions.ReplicaID, endpoints []Endpoint, unread []string, ports ...Port) DesiredZone {
	return NewDesiredZone(t, seeds, endpoints, unread, ports...)
}

// Deprecated: Use [IsInZone].
func Within(name, zone string) bool { return IsInZone(name, zone) }

// Deprecated: Use [ZoneHash].
func ZoneMark(zone string) string { return ZoneHash(zone) }

// Deprecated: Use [SRVName].
func ServiceName(port, below string) string { return SRVName(port, below) }

// Deprecated: Use [SRVRecordTTL].
const ServiceTTL = SRVRecordTTL
