package regions

import (
	"iter"
	"time"
)

// Previous names, kept for importers. "Authority" meant the DNS server, and was easily confused with a CA.
const (
	// Deprecated: Use [DNSServerComponent].
	AuthorityComponent = DNSServerComponent
	// Deprecated: Use [DNSServerPort].
	AuthorityPort = DNSServerPort
)

// Deprecated: Use [DNSServerState].
type AuthorityState = DNSServerState

// Deprecated: Use [Topology.InClusterDNSServer].
func (t *Topology) AuthorityInCluster() *InClusterServe { return t.InClusterDNSServer() }

// Deprecated: Use [DNSServerName].
func AuthorityName(deployment string) string { return DNSServerName(deployment) }

// Deprecated: Use [DNSServerPodAccount].
func AuthorityPodAccount(deployment string) string { return DNSServerPodAccount(deployment) }

// Deprecated: Use [PerClusterDNSAccount].
func AuthorityAccount(deployment, holder string) string {
	return PerClusterDNSAccount(deployment, holder)
}

// Deprecated: Use [Customization].
type Addition = Customization

// Deprecated: Use [MajorityMemberList].
func AgreedMembers(answers []DatabaseMembers) (DatabaseMembers, bool) {
	return MajorityMemberList(answers)
}

// Deprecated: Use [IsRegionApproved].
func Approved(states []ClusterState, region, run string) bool {
	return IsRegionApproved(states, region, run)
}

// Deprecated: Use [UnusedVolumes].
func Aside(state ClusterState) []RetainedVolume { return UnusedVolumes(state) }

// Deprecated: Use [DrillProbeScope].
type Asked = DrillProbeScope

// Deprecated: Use [ProbedDatabaseOnly].
const AskedDatabase = ProbedDatabaseOnly

// Deprecated: Use [ProbedExtraTargets].
const AskedMore = ProbedExtraTargets

// Deprecated: Use [FilterReason].
type Bar = FilterReason

// Deprecated: Use [FilterCordoned].
const BarCordoned = FilterCordoned

// Deprecated: Use [FilterTerminating].
const BarLeaving = FilterTerminating

// Deprecated: Use [FilterNotReady].
const BarNotReady = FilterNotReady

// Deprecated: Use [SummarizeChanges].
func Brief(changes []Change, limit int) string { return SummarizeChanges(changes, limit) }

// Deprecated: Use [QuantityBytes].
func Bytes(quantity string) int64 { return QuantityBytes(quantity) }

// Deprecated: Use [CASecretName].
func CAName(deployment string) string { return CASecretName(deployment) }

// Deprecated: Use [CanonicalYAML].
func Canonical(t *Topology) ([]byte, error) { return CanonicalYAML(t) }

// Deprecated: Use [Change.IsScaleDown].
func (c Change) Shrinks() bool { return c.IsScaleDown() }

// Deprecated: Use [ChangeCARotated].
const ChangeAuthority = ChangeCARotated

// Deprecated: Use [ChangeAlarmDisarmed].
const ChangeDisarmed = ChangeAlarmDisarmed

// Deprecated: Use [ChangeVolumesDeleted].
const ChangeDiscarded = ChangeVolumesDeleted

// Deprecated: Use [ChangePartitionPinned].
const ChangeHeld = ChangePartitionPinned

// Deprecated: Use [ChangeClusterRemoved].
const ChangeLeft = ChangeClusterRemoved

// Deprecated: Use [ChangeMemberList].
const ChangeListed = ChangeMemberList

// Deprecated: Use [ChangeRemovalCancelled].
const ChangeRecalled = ChangeRemovalCancelled

// Deprecated: Use [RecordedChanges].
func ChangesOf(states []ClusterState, run string) []Change { return RecordedChanges(states, run) }

// Deprecated: Use [ValidateCronSchedule].
func CheckTimetable(when string) error { return ValidateCronSchedule(when) }

// Deprecated: Use [SupportsDataChecks].
func ChecksData(profile string) bool { return SupportsDataChecks(profile) }

// Deprecated: Use [IsPVCOfReplica].
func ClaimOf(state ClusterState, pvc PVCState, id ReplicaID) bool {
	return IsPVCOfReplica(state, pvc, id)
}

// Deprecated: Use [ParsePVCName].
func ClaimReplica(pvcName string, pools []string) (string, int, bool) {
	return ParsePVCName(pvcName, pools)
}

// Deprecated: Use [PVCState].
type ClaimState = PVCState

// Deprecated: Use [PVCState.RetainsPV].
func (c PVCState) Kept() bool { return c.RetainsPV() }

// Deprecated: Use [PVCState.IsLost].
func (c PVCState) Lost() bool { return c.IsLost() }

// Deprecated: Use [ReplicasWithPVCs].
func Claimed(state ClusterState, pools []string) []ReplicaID { return ReplicasWithPVCs(state, pools) }

// Deprecated: Use [ClosedMemberList].
func ClosedList() MemberList { return ClosedMemberList() }

// Deprecated: Use [ClusterState.OrphanedPods].
func (s ClusterState) Adrift(pool string) []PodState { return s.OrphanedPods(pool) }

// Deprecated: Use [ClusterState.IsEmpty].
func (s ClusterState) Empty() bool { return s.IsEmpty() }

// Deprecated: Use [ClusterState.ListedVoters].
func (s ClusterState) Listed() []ReplicaID { return s.ListedVoters() }

// Deprecated: Use [ClusterState.MarkRetainedInPlace].
func (s *ClusterState) SetAsideLeft() { s.MarkRetainedInPlace() }

// Deprecated: Use [ProblemCodes].
func Codes() []CodeDoc { return ProblemCodes() }

// Deprecated: Use [RunControl].
type Control = RunControl

// Deprecated: Use [CredentialsKubeconfigKey].
const CredentialsKubeconfig = CredentialsKubeconfigKey

// Deprecated: Use [CredentialsSecretName].
func CredentialsName(deployment string) string { return CredentialsSecretName(deployment) }

// Deprecated: Use [CredentialsStateKey].
const CredentialsState = CredentialsStateKey

// Deprecated: Use [CredentialsTokenKey].
func CredentialsToken(cluster string) string { return CredentialsTokenKey(cluster) }

// Deprecated: Use [DatabaseMembers.WithIDs].
func (all DatabaseMembers) Among(ids []string) DatabaseMembers { return all.WithIDs(ids) }

// Deprecated: Use [DatabaseMembers.ForReplica].
func (all DatabaseMembers) Of(id ReplicaID) DatabaseMembers { return all.ForReplica(id) }

// Deprecated: Use [DatabaseMembers.UnstartedVoters].
func (all DatabaseMembers) Unstarted() DatabaseMembers { return all.UnstartedVoters() }

// Deprecated: Use [DepartingReplicas].
type Departures = DepartingReplicas

// Deprecated: Use [CloudDiskType].
func DiskOf(provisioner string, parameters map[string]string) string {
	return CloudDiskType(provisioner, parameters)
}

// Deprecated: Use [VolumesToRetain].
func DisksOf(state ClusterState, id ReplicaID, now time.Time) []RetainedVolumeRef {
	return VolumesToRetain(state, id, now)
}

// Deprecated: Use [DrillObjectName].
func DrillName(deployment string) string { return DrillObjectName(deployment) }

// Deprecated: Use [FindDrillNote].
func DrillNoteOf(states []ClusterState, run string) DrillNote { return FindDrillNote(states, run) }

// Deprecated: Use [ClustersMissingFromTopology].
func Dropped(t *Topology, states []ClusterState) map[string]string {
	return ClustersMissingFromTopology(t, states)
}

// Deprecated: Use [ReasonNeverIssued].
const DueNever = ReasonNeverIssued

// Deprecated: Use [LockQuorum].
type Electorate = LockQuorum

// Deprecated: Use [LockQuorum.HasMajority].
func (e LockQuorum) Carries(has func(cluster string) bool) bool { return e.HasMajority(has) }

// Deprecated: Use [LockQuorum.WithEpoch].
func (e LockQuorum) Named(epoch int) LockQuorum { return e.WithEpoch(epoch) }

// Deprecated: Use [LockQuorum.MajoritySize].
func (e LockQuorum) Needed() int { return e.MajoritySize() }

// Deprecated: Use [LockQuorum.Newer].
func (e LockQuorum) Newest(other LockQuorum) LockQuorum { return e.Newer(other) }

// Deprecated: Use [LockQuorum.NextTransition].
func (e LockQuorum) Toward(voters []string) (LockQuorum, bool) { return e.NextTransition(voters) }

// Deprecated: Use [LockQuorum.WithoutClusters].
func (e LockQuorum) Without(clusters []string) LockQuorum { return e.WithoutClusters(clusters) }

// Deprecated: Use [NewestLockQuorum].
func ElectorateNow(t *Topology, states []ClusterState) LockQuorum { return NewestLockQuorum(t, states) }

// Deprecated: Use [IsClusterEmptied].
func Emptied(t *Topology, cluster string, states []ClusterState) bool {
	return IsClusterEmptied(t, cluster, states)
}

// Deprecated: Use [ActiveEvacuation].
func EvacuationOf(cluster string, now time.Time, records iter.Seq[map[string]Evacuation]) (Evacuation, bool) {
	return ActiveEvacuation(cluster, now, records)
}

// Deprecated: Use [ExplainYAMLError].
func ExplainYAML(err error, data []byte) SyntaxError { return ExplainYAMLError(err, data) }

// Deprecated: Use [FaultTolerance].
type Exposure = FaultTolerance

// Deprecated: Use [FailureKinds].
func Failures() []Failure { return FailureKinds() }

// Deprecated: Use [StagingSecretName].
func FilledName(deployment, file string) string { return StagingSecretName(deployment, file) }

// Deprecated: Use [FindRollbackTarget].
func FindWayBack(states []ClusterState, run string, now time.Time) (RollbackTarget, error) {
	return FindRollbackTarget(states, run, now)
}

// Deprecated: Use [InitialDataQuota].
func FirstDataQuota(profile, size string) string { return InitialDataQuota(profile, size) }

// Deprecated: Use [VolumeMismatch].
type Fit = VolumeMismatch

// Deprecated: Use [BootstrapMemberList].
func FoundingList(entries []string) MemberList { return BootstrapMemberList(entries) }

// Deprecated: Use [RetainedVolumeRef].
type GivenUp = RetainedVolumeRef

// Deprecated: Use [RetainedVolumeRef.FindPVC].
func (g RetainedVolumeRef) In(state ClusterState) *PVCState { return g.FindPVC(state) }

// Deprecated: Use [RetainedVolumeRef.RetainedPVCName].
func (g RetainedVolumeRef) KeptName() string { return g.RetainedPVCName() }

// Deprecated: Use [RetainedVolumeRef.MatchesReplica].
func (g RetainedVolumeRef) OfItsReplica(pools []string) bool { return g.MatchesReplica(pools) }

// Deprecated: Use [WritesCertificateSecrets].
func GivesCertificates(t *Topology) bool { return WritesCertificateSecrets(t) }

// Deprecated: Use [TerminatingPVCs].
func GoingClaims(state ClusterState, id ReplicaID) []PVCState { return TerminatingPVCs(state, id) }

// Deprecated: Use [WasRegionRecorded].
func HadRegion(states []ClusterState, region string) bool { return WasRegionRecorded(states, region) }

// Deprecated: Use [PartlyRetainedVolumes].
func HalfKept(state ClusterState) []RetainedVolume { return PartlyRetainedVolumes(state) }

// Deprecated: Use [CertDistributionDisabled].
const HandOnDisabled = CertDistributionDisabled

// Deprecated: Use [CertDistributionEnabled].
const HandOnEnabled = CertDistributionEnabled

// Deprecated: Use [DistributesCertificates].
func HandsOn(t *Topology) bool { return DistributesCertificates(t) }

// Deprecated: Use [SafeText].
func Harmless(text string) string { return SafeText(text) }

// Deprecated: Use [RedactedValue].
const HiddenValue = RedactedValue

// Deprecated: Use [PerClusterDNSAccountRBAC].
func HolderObjects(deployment, namespace, holder string) []map[string]any {
	return PerClusterDNSAccountRBAC(deployment, namespace, holder)
}

// Deprecated: Use [ClusterOfDNSAccount].
func HolderOf(deployment, account string) (string, bool) {
	return ClusterOfDNSAccount(deployment, account)
}

// Deprecated: Use [DatabaseHasData].
func HoldsData(t *Topology, states []ClusterState) bool { return DatabaseHasData(t, states) }

// Deprecated: Use [MatchesRecordedUID].
func Identified(cluster, uid string, states []ClusterState) bool {
	return MatchesRecordedUID(cluster, uid, states)
}

// Deprecated: Use [SafeValue].
func InLine(value string) string { return SafeValue(value) }

// Deprecated: Use [SafeValueDiff].
func InLineBoth(before, after string) (string, string) { return SafeValueDiff(before, after) }

// Deprecated: Use [ToUTF8].
func InUTF8(data []byte) []byte { return ToUTF8(data) }

// Deprecated: Use [MatchesRecordedDNSZone].
func InZone(zone string, states []ClusterState) bool { return MatchesRecordedDNSZone(zone, states) }

// Deprecated: Use [PredatesZoneLabelCopy].
func IsBeforeZoneCopy(version string) bool { return PredatesZoneLabelCopy(version) }

// Deprecated: Use [IsLocalTimeZone].
func IsLocalZone(name string) bool { return IsLocalTimeZone(name) }

// Deprecated: Use [IssuedSecretName].
func IssuedName(deployment, file string) string { return IssuedSecretName(deployment, file) }

// Deprecated: Use [JoinMemberList].
func JoiningList(id ReplicaID, members DatabaseMembers) MemberList {
	return JoinMemberList(id, members)
}

// Deprecated: Use [RetainedVolume].
type KeptDisk = RetainedVolume

// Deprecated: Use [RetainedVolume.Ref].
func (k RetainedVolume) Disk() RetainedVolumeRef { return k.Ref() }

// Deprecated: Use [DistinctRules].
func Kinds(rules []ReplicationRule) []ReplicationRule { return DistinctRules(rules) }

// Deprecated: Use [RecordedDrills].
func KnownDrills(states []ClusterState) []DrillRecord { return RecordedDrills(states) }

// Deprecated: Use [KnownRun.Elapsed].
func (r KnownRun) Took(now time.Time) time.Duration { return r.Elapsed(now) }

// Deprecated: Use [KnownRun.Succeeded].
func (r KnownRun) Worked() bool { return r.Succeeded() }

// Deprecated: Use [IsLaterEpoch].
func LaterEpoch(number, epoch int) bool { return IsLaterEpoch(number, epoch) }

// Deprecated: Use [RemovedCluster].
type Leaver = RemovedCluster

// Deprecated: Use [RemovedCluster.OwnershipProblem].
func (l RemovedCluster) Disowns(state ClusterState) string { return l.OwnershipProblem(state) }

// Deprecated: Use [ClustersToRemove].
func Leavers(t *Topology, states []ClusterState) []RemovedCluster { return ClustersToRemove(t, states) }

// Deprecated: Use [IsClusterBeingRemoved].
func Leaves(t *Topology, cluster string) bool { return IsClusterBeingRemoved(t, cluster) }

// Deprecated: Use [ClustersBeingRemoved].
func LeavingClusters(t *Topology) []Cluster { return ClustersBeingRemoved(t) }

// Deprecated: Use [LineOfPath].
func LineOf(data []byte, file, path string) int { return LineOfPath(data, file, path) }

// Deprecated: Use [OrphanedPod].
type LoosePod = OrphanedPod

// Deprecated: Use [OrphanedPod.IsServing].
func (l OrphanedPod) Serves() bool { return l.IsServing() }

// Deprecated: Use [LostVolumeReason].
func LostDisk(state ClusterState, id ReplicaID) string { return LostVolumeReason(state, id) }

// Deprecated: Use [GitOpsToolFromMetadata].
func MarkedBy[V any](labels, annotations map[string]V) string {
	return GitOpsToolFromMetadata[V](labels, annotations)
}

// Deprecated: Use [MemberList.BootstrapMembers].
func (l *MemberList) Founders() []ReplicaID { return l.BootstrapMembers() }

// Deprecated: Use [MemberList.Bootstraps].
func (l *MemberList) Founds() bool { return l.Bootstraps() }

// Deprecated: Use [MemberList.IsMissing].
func (l *MemberList) Missing() bool { return l.IsMissing() }

// Deprecated: Use [MemberList.IsOpen].
func (l *MemberList) Open() bool { return l.IsOpen() }

// Deprecated: Use [MemberList.Matches].
func (l *MemberList) Says(other MemberList) bool { return l.Matches(other) }

// Deprecated: Use [ObservedMembership].
func MembersNow(t *Topology, states []ClusterState, surplus SurplusReplicaPolicy) Membership {
	return ObservedMembership(t, states, surplus)
}

// Deprecated: Use [Membership.FaultTolerance].
func (m Membership) Exposure(alsoDown ...ReplicaID) FaultTolerance {
	return m.FaultTolerance(alsoDown...)
}

// Deprecated: Use [Membership.WithPendingChanges].
func (m Membership) Moved(states []ClusterState, known DepartingReplicas) Membership {
	return m.WithPendingChanges(states, known)
}

// Deprecated: Use [ReplicaUsingPVC].
func Mounts(state ClusterState, pvcName string) (ReplicaID, bool) {
	return ReplicaUsingPVC(state, pvcName)
}

// Deprecated: Use [MembershipChange].
type Move = MembershipChange

// Deprecated: Use [MemberJoining].
const MoveJoins = MemberJoining

// Deprecated: Use [MembershipChangeKind].
type MoveKind = MembershipChangeKind

// Deprecated: Use [MemberLeaving].
const MoveLeaves = MemberLeaving

// Deprecated: Use [MemberBeingReplaced].
const MoveReplaced = MemberBeingReplaced

// Deprecated: Use [PendingMembershipChanges].
func Moving(states ...ClusterState) []MembershipChange { return PendingMembershipChanges(states...) }

// Deprecated: Use [PerClusterDNSAccount].
func NameServerAccount(deployment, holder string) string {
	return PerClusterDNSAccount(deployment, holder)
}

// Deprecated: Use [DNSServerComponent].
const NameServerComponent = DNSServerComponent

// Deprecated: Use [DNSServerName].
func NameServerName(deployment string) string { return DNSServerName(deployment) }

// Deprecated: Use [DNSServerPodAccount].
func NameServerPodAccount(deployment string) string { return DNSServerPodAccount(deployment) }

// Deprecated: Use [DNSServerPort].
const NameServerPort = DNSServerPort

// Deprecated: Use [DNSServerState].
type NameServerState = DNSServerState

// Deprecated: Use [DNSServerState.NotReadyReason].
func (a *DNSServerState) Missing() string { return a.NotReadyReason() }

// Deprecated: Use [WithoutRemovedClustersFunc].
func Narrowed(t *Topology, shouldDrop func(Cluster) bool) *Topology {
	return WithoutRemovedClustersFunc(t, shouldDrop)
}

// Deprecated: Use [ColocatedDeployment].
type Neighbour = ColocatedDeployment

// Deprecated: Use [NewSchedulability].
func NewPlace(own string, reasons map[string]string) *Schedulability {
	return NewSchedulability(own, reasons)
}

// Deprecated: Use [NodeHeadroom].
type NodeRoom = NodeHeadroom

// Deprecated: Use [NodeState.IsSchedulable].
func (n NodeState) TakesPods() bool { return n.IsSchedulable() }

// Deprecated: Use [UnreadDNSCredentials].
const NotLookedCredentials = UnreadDNSCredentials

// Deprecated: Use [UnreadOtherNamespaces].
const NotLookedElsewhere = UnreadOtherNamespaces

// Deprecated: Use [UnreadNodes].
const NotLookedNodes = UnreadNodes

// Deprecated: Use [UnreadPVAffinity].
const NotLookedVolumes = UnreadPVAffinity

// Deprecated: Use [ObjectRef.IsBuiltinKind].
func (r ObjectRef) Is(kind string) bool { return r.IsBuiltinKind(kind) }

// Deprecated: Use [SafeLine].
func OneLine(sentence string) string { return SafeLine(sentence) }

// Deprecated: Use [VolumeWrongClass].
const OtherClass = VolumeWrongClass

// Deprecated: Use [IsSupersededBy].
func Outdated(written, other time.Time) bool { return IsSupersededBy(written, other) }

// Deprecated: Use [Patch.ValidateText].
func (p Patch) Problem(text string) (string, string) { return p.ValidateText(text) }

// Deprecated: Use [Patch.RedactSecrets].
func (p Patch) WithoutSecrets() (Patch, bool) { return p.RedactSecrets() }

// Deprecated: Use [ActivePause].
func Paused(states []ClusterState) *Pause { return ActivePause(states) }

// Deprecated: Use [Schedulability].
type Place = Schedulability

// Deprecated: Use [RulesAfterRebalancing].
func Placed(rules []ReplicationRule) []ReplicationRule { return RulesAfterRebalancing(rules) }

// Deprecated: Use [RangePlacement].
type Placing = RangePlacement

// Deprecated: Use [IsSafeContainerPath].
func PlainPath(path string) bool { return IsSafeContainerPath(path) }

// Deprecated: Use [PodState.IsCrashLooping].
func (p PodState) KeepsEnding() bool { return p.IsCrashLooping() }

// IsCrashLooping reports whether a container is in CrashLoopBackOff, or an unready pod has restarted more than once.
//
// Deprecated: It also counts earlier restarts. Use [PodState.Waiting] and [PodState.CrashExpectedBy].
func (p PodState) IsCrashLooping() bool {
	return p.Waiting == "CrashLoopBackOff" || p.Running() && !p.Ready && p.Restarts > 1
}

// Deprecated: Use [PodState.IsUp].
func (p PodState) Up() bool { return p.IsUp() }

// Deprecated: Use [PodAdmissionResult].
type PodTrial = PodAdmissionResult

// Deprecated: Use [CredentialStatusRBAC].
func PublisherObjects(deployment, namespace string) []map[string]any {
	return CredentialStatusRBAC(deployment, namespace)
}

// Deprecated: Use [ClusterRebuild].
type Rebuilt = ClusterRebuild

// Deprecated: Use [ClusterRebuild.ReplacesUID].
func (r ClusterRebuild) Replaces(recorded, live string) bool { return r.ReplacesUID(recorded, live) }

// Deprecated: Use [LatestClusterRebuild].
func RebuiltNow(cluster string, states []ClusterState) ClusterRebuild {
	return LatestClusterRebuild(cluster, states)
}

// Deprecated: Use [FillRunChanges].
func Recall(states []ClusterState, runs []KnownRun) { FillRunChanges(states, runs) }

// Deprecated: Use [StateConfigMap].
type Record = StateConfigMap

// Deprecated: Use [StateConfigMap.RecordVolumeDeletion].
func (r *StateConfigMap) Discard(disk RetainedVolumeRef) { r.RecordVolumeDeletion(disk) }

// Deprecated: Use [StateConfigMap.FinishMembershipChange].
func (r *StateConfigMap) EndMove(id ReplicaID) { r.FinishMembershipChange(id) }

// Deprecated: Use [StateConfigMap.ForgetCluster].
func (r *StateConfigMap) Forget(cluster string) { r.ForgetCluster(cluster) }

// Deprecated: Use [StateConfigMap.ForgetDeletedVolume].
func (r *StateConfigMap) ForgetDisk(disk RetainedVolumeRef) { r.ForgetDeletedVolume(disk) }

// Deprecated: Use [StateConfigMap.MembershipChangeOf].
func (r StateConfigMap) MoveOf(id ReplicaID) *MembershipChange { return r.MembershipChangeOf(id) }

// Deprecated: Use [StateConfigMap.ReplicasBeingRestored].
func (r StateConfigMap) Returns(pool PoolSize) int { return r.ReplicasBeingRestored(pool) }

// Deprecated: Use [StateConfigMap.SetMembershipChange].
func (r *StateConfigMap) SetMove(change MembershipChange) { r.SetMembershipChange(change) }

// Deprecated: Use [StateConfigMapName].
func RecordName(deployment string) string { return StateConfigMapName(deployment) }

// Deprecated: Use [RecordedDatabaseID].
func RecordedDatabase(states []ClusterState) (string, error) { return RecordedDatabaseID(states) }

// Deprecated: Use [RecordedSeeds].
func RecordedSlots(states []ClusterState) []ReplicaID { return RecordedSeeds(states) }

// Deprecated: Use [DeletionRemnants].
type Remains = DeletionRemnants

// Deprecated: Use [SurvivalHintPrefix].
func RepairFor(want Failure) string { return SurvivalHintPrefix(want) }

// Deprecated: Use [ReplicaCountLines].
func ReplicaLines(data []byte, file string) map[string]int { return ReplicaCountLines(data, file) }

// Deprecated: Use [ReplicationRule].
type Replication = ReplicationRule

// Deprecated: Use [RestartRecord.NeedsRestart].
func (r *RestartRecord) Owes(pod PodState) bool { return r.NeedsRestart(pod) }

// Deprecated: Use [ReclaimRetain].
const Retain = ReclaimRetain

// Deprecated: Use [Permission].
type Right = Permission

// Deprecated: Use [Rollout.CurrentWindowEnd].
func (r Rollout) Closes(now time.Time) time.Time { return r.CurrentWindowEnd(now) }

// Deprecated: Use [Rollout.NextWindowStart].
func (r Rollout) Opens(now time.Time) time.Time { return r.NextWindowStart(now) }

// Deprecated: Use [RunRecord.CompareFreshness].
func (r RunRecord) CompareKnowledge(o RunRecord) int { return r.CompareFreshness(o) }

// Deprecated: Use [RunRecord.IsScaleOnlyRollback].
func (r RunRecord) OnlyResizesBack() bool { return r.IsScaleOnlyRollback() }

// Deprecated: Use [RunHistory].
type Runs = RunHistory

// Deprecated: Use [RunHistory.WithRun].
func (r RunHistory) With(run RunRecord) (RunHistory, error) { return r.WithRun(run) }

// Deprecated: Use [TimestampAfter].
func SaidAfter(last, now time.Time) time.Time { return TimestampAfter(last, now) }

// Deprecated: Use [SameVolumeTemplates].
func SameVolumes(a, b []VolumeTemplate) bool { return SameVolumeTemplates(a, b) }

// Deprecated: Use [JSONSchema].
func Schema(describe func(typeName, fieldName string) string) ([]byte, error) {
	return JSONSchema(describe)
}

// Deprecated: Use [FormatQuantity].
func SizeText(bytes int64) string { return FormatQuantity(bytes) }

// Deprecated: Use [ReplicaCounts].
func SizesOf(t *Topology) map[string]int { return ReplicaCounts(t) }

// Deprecated: Use [AssignSeeds].
func Slots(t *Topology, recorded []ReplicaID) []ReplicaID { return AssignSeeds(t, recorded) }

// Deprecated: Use [ExplainSlowDisk].
func SlowDisk(disk string, size int64) (string, string) { return ExplainSlowDisk(disk, size) }

// Deprecated: Use [RegionExpansionDisabled].
const SpreadDisabled = RegionExpansionDisabled

// Deprecated: Use [RegionExpansionEnabled].
const SpreadEnabled = RegionExpansionEnabled

// Deprecated: Use [HasRegionExpansion].
func Spreads(t *Topology) bool { return HasRegionExpansion(t) }

// Deprecated: Use [EffectiveLockQuorum].
type Standing = EffectiveLockQuorum

// Deprecated: Use [EffectiveLockQuorum.HasMajority].
func (s EffectiveLockQuorum) Carries(has func(cluster string) bool) bool { return s.HasMajority(has) }

// Deprecated: Use [EffectiveLockQuorum.UnmetQuorum].
func (s EffectiveLockQuorum) Lacking(has func(cluster string) bool) *LockQuorum {
	return s.UnmetQuorum(has)
}

// Deprecated: Use [EffectiveLockQuorum.WithoutClusters].
func (s EffectiveLockQuorum) Without(clusters []string) EffectiveLockQuorum {
	return s.WithoutClusters(clusters)
}

// Deprecated: Use [ObservedLockQuorum].
func StandingNow(t *Topology, states []ClusterState) EffectiveLockQuorum {
	return ObservedLockQuorum(t, states)
}

// Deprecated: Use [ResolveLockQuorum].
func Stands(declared []string, byLease map[string]LockQuorum) EffectiveLockQuorum {
	return ResolveLockQuorum(declared, byLease)
}

// Deprecated: Use [ResolveLockQuorumOrRecorded].
func StandsOr(t *Topology, byLease map[string]LockQuorum, recorded LockQuorum) EffectiveLockQuorum {
	return ResolveLockQuorumOrRecorded(t, byLease, recorded)
}

// Deprecated: Use [ProfileUsesMemberList].
func StartsWithList(profile string) bool { return ProfileUsesMemberList(profile) }

// Deprecated: Use [WithoutRemovedClusters].
func Staying(t *Topology) *Topology { return WithoutRemovedClusters(t) }

// Deprecated: Use [ExpansionPrecheck].
type StorageOffer = ExpansionPrecheck

// Deprecated: Use [SuggestName].
func Suggest(name string, known []string) string { return SuggestName(name, known) }

// Deprecated: Use [FindRollbackOf].
func TakenBack(states []ClusterState, stsDigest string, now time.Time) *KnownRun {
	return FindRollbackOf(states, stsDigest, now)
}

// Deprecated: Use [ObservedTerm].
func TermNow(t *Topology, states []ClusterState) Term { return ObservedTerm(t, states) }

// Deprecated: Use [VolumeTooLarge].
const TooLarge = VolumeTooLarge

// Deprecated: Use [VolumeTooSmall].
const TooSmall = VolumeTooSmall

// Deprecated: Use [GitOpsToolFromManager].
func ToolOf(manager string) string { return GitOpsToolFromManager(manager) }

// Deprecated: Use [TopologyHistory].
type Topologies = TopologyHistory

// Deprecated: Use [TopologyHistory.TextByID].
func (t TopologyHistory) Text(id string) string { return t.TextByID(id) }

// Deprecated: Use [TopologyHistory.WithTopology].
func (t TopologyHistory) With(text string) (TopologyHistory, error) { return t.WithTopology(text) }

// Deprecated: Use [Topology.CustomizationsOf].
func (t *Topology) AdditionsOf(cluster string) []Customization { return t.CustomizationsOf(cluster) }

// Deprecated: Use [Topology.UsesCertManager].
func (t *Topology) AsksCertManager() bool { return t.UsesCertManager() }

// Deprecated: Use [Topology.HasExternalCertificates].
func (t *Topology) BringsCertificates() bool { return t.HasExternalCertificates() }

// Deprecated: Use [Topology.CompareScaleUpOrder].
func (t *Topology) CompareGrowth(c Cluster, a, b ReplicaID) int {
	return t.CompareScaleUpOrder(c, a, b)
}

// Deprecated: Use [Topology.CompareUpdateOrder].
func (t *Topology) CompareUpdates(c Cluster, a, b ReplicaID) int {
	return t.CompareUpdateOrder(c, a, b)
}

// Deprecated: Use [Topology.HasStaticMembership].
func (t *Topology) DeclaresMembers() bool { return t.HasStaticMembership() }

// Deprecated: Use [Topology.OtherLocalityPools].
func (t *Topology) FormerPools(c Cluster) []string { return t.OtherLocalityPools(c) }

// Deprecated: Use [Topology.AdvertisedHost].
func (t *Topology) HostOf(id ReplicaID) string { return t.AdvertisedHost(id) }

// Deprecated: Use [Topology.IsOtherLocalityPool].
func (t *Topology) IsFormerPool(name string) bool { return t.IsOtherLocalityPool(name) }

// Deprecated: Use [Topology.UsesMemberList].
func (t *Topology) ListsMembers() bool { return t.UsesMemberList() }

// Deprecated: Use [Topology.InClusterDNSServer].
func (t *Topology) NameServerInCluster() *InClusterServe { return t.InClusterDNSServer() }

// Deprecated: Use [Topology.ExternalDNSServers].
func (t *Topology) NameServers() []string { return t.ExternalDNSServers() }

// Deprecated: Use [Topology.PodDNSServers].
func (t *Topology) PodNameServers(c Cluster) []string { return t.PodDNSServers(c) }

// Deprecated: Use [Topology.HasDynamicMembership].
func (t *Topology) RunsListMembers() bool { return t.HasDynamicMembership() }

// Deprecated: Use [Topology.PodSecurityHint].
func (t *Topology) SecurityHint() string { return t.PodSecurityHint() }

// Deprecated: Use [Topology.HasStatefulSetPerZone].
func (t *Topology) SetPerZone() bool { return t.HasStatefulSetPerZone() }

// Deprecated: Use [Topology.RFC2136Publishers].
func (t *Topology) Updated() []RFC2136Publisher { return t.RFC2136Publishers() }

// Deprecated: Use [Topology.WithCustomizations].
func (t *Topology) WithAdditions(cluster string, additions []Customization) *Topology {
	return t.WithCustomizations(cluster, additions)
}

// Deprecated: Use [TopologyOfRun].
func TopologyOf(states []ClusterState, run string, now time.Time) string {
	return TopologyOfRun(states, run, now)
}

// Deprecated: Use [SurplusReplicaPolicy].
type Unasked = SurplusReplicaPolicy

// Deprecated: Use [SurplusCountsAsGone].
const UnaskedLeave = SurplusCountsAsGone

// Deprecated: Use [SurplusCountsAsMember].
const UnaskedStay = SurplusCountsAsMember

// Deprecated: Use [StripComments].
func Uncommented(data []byte) (string, error) { return StripComments(data) }

// Deprecated: Use [DescribePlaceholder].
func Unfilled(value string) string { return DescribePlaceholder(value) }

// Deprecated: Use [Volume.RequestsDesiredSize].
func (v Volume) Asked() bool { return v.RequestsDesiredSize() }

// Deprecated: Use [Volume.Mismatch].
func (v Volume) Fit() VolumeMismatch { return v.Mismatch() }

// Deprecated: Use [PoolVolumes].
func VolumesIn(state ClusterState, pool string, replicas int, wanted []VolumeTemplate) []Volume {
	return PoolVolumes(state, pool, replicas, wanted)
}

// Deprecated: Use [VolumeTemplatesOf].
func VolumesOf(sts map[string]any) []VolumeTemplate { return VolumeTemplatesOf(sts) }

// Deprecated: Use [DeclaredLockVoters].
func Voters(t *Topology) []string { return DeclaredLockVoters(t) }

// Deprecated: Use [VotersOfRule].
func VotersOf(rules []ReplicationRule, name string) int { return VotersOfRule(rules, name) }

// Deprecated: Use [StateQuorum].
type Votes = StateQuorum

// Deprecated: Use [StateQuorum.HasRollbackTarget].
func (v StateQuorum) HasWayBack(states []ClusterState, t *Topology, stsDigest string, now time.Time) bool {
	return v.HasRollbackTarget(states, t, stsDigest, now)
}

// Deprecated: Use [StateQuorum.MajorityView].
func (v StateQuorum) Hear(states []ClusterState) []ClusterState { return v.MajorityView(states) }

// Deprecated: Use [StateQuorum.IsMajority].
func (v StateQuorum) Most(clusters []string) bool { return v.IsMajority(clusters) }

// Deprecated: Use [StateQuorum.RecordedRuns].
func (v StateQuorum) Runs(states []ClusterState, now time.Time) ([]KnownRun, error) {
	return v.RecordedRuns(states, now)
}

// Deprecated: Use [StateQuorum.FindRollbackOf].
func (v StateQuorum) TakenBack(states []ClusterState, stsDigest string, now time.Time) *KnownRun {
	return v.FindRollbackOf(states, stsDigest, now)
}

// Deprecated: Use [StateQuorum.FindRollbackTarget].
func (v StateQuorum) WayBack(states []ClusterState, run string, now time.Time) (RollbackTarget, error) {
	return v.FindRollbackTarget(states, run, now)
}

// Deprecated: Use [StateQuorum.AutoRollbackTarget].
func (v StateQuorum) WayFrom(states []ClusterState, stsDigest string, now time.Time) (RollbackTarget, error) {
	return v.AutoRollbackTarget(states, stsDigest, now)
}

// Deprecated: Use [StateQuorum.SuggestRollback].
func (v StateQuorum) WayOut(states []ClusterState, stsDigest string, now time.Time) (*RollbackSuggestion, RollbackTarget) {
	return v.SuggestRollback(states, stsDigest, now)
}

// Deprecated: Use [NewStateQuorum].
func VotesOf(t *Topology, excluded []string) StateQuorum { return NewStateQuorum(t, excluded) }

// Deprecated: Use [RollbackTarget].
type WayBack = RollbackTarget

// Deprecated: Use [RollbackSuggestion].
type WayOut = RollbackSuggestion

// Deprecated: Use [WithRemovedClusters].
func Widened(t *Topology, removed []RemovedCluster) *Topology { return WithRemovedClusters(t, removed) }

// Deprecated: Use [PrependRunChanges].
func WithChanges(known []RunChanges, run string, changes []Change) []RunChanges {
	return PrependRunChanges(known, run, changes)
}

// Deprecated: Use [AppendDrill].
func WithDrill(known []DrillRecord, d DrillRecord) []DrillRecord { return AppendDrill(known, d) }

// Deprecated: Use [AppendDrillNote].
func WithDrillNote(known []DrillNote, n DrillNote) []DrillNote { return AppendDrillNote(known, n) }

// Deprecated: Use [RestoreSecrets].
func WithSecretsOf(text string, current []byte) (string, []string, error) {
	return RestoreSecrets(text, current)
}

// Deprecated: Use [WithVolumeTemplates].
func WithVolumes(sts map[string]any, volumes []VolumeTemplate) map[string]any {
	return WithVolumeTemplates(sts, volumes)
}

// Deprecated: Use [RedactSecrets].
func WithoutSecrets(text string) (string, bool, error) { return RedactSecrets(text) }

// Deprecated: Use [DNSSyncLeaseName].
func WriterName(deployment string) string { return DNSSyncLeaseName(deployment) }

// Deprecated: Use [ExplainWrongUnit].
func WrongUnit(name, value string) (string, string) { return ExplainWrongUnit(name, value) }

// Deprecated: Use [ZoneLabelCopy].
type ZoneCopy = ZoneLabelCopy

// Deprecated: Use [MinZoneLabelCopyVersion].
const ZoneCopyVersion = MinZoneLabelCopyVersion

// Deprecated: Use [ChangePartitionUnpinned].
const ChangeReleased = ChangePartitionUnpinned

// Deprecated: Use [Rollout.MaxBackupAge].
func (r Rollout) RequireBackupDuration() time.Duration { return r.MaxBackupAge() }
