package planner

import (
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/regions"
)

// NoAuthority is an alias of MissingDNSServerRefusal.
//
// Deprecated: Use [MissingDNSServerRefusal].
func NoAuthority(t *regions.Topology) (Refusal, bool) { return MissingDNSServerRefusal(t) }

// Deprecated: Use [UnavailableReason].
type Absence = UnavailableReason

// Deprecated: Use [EffectAdds].
const Adds = EffectAdds

// Deprecated: Use [ReachableClusters].
func Answering(observed []Observation) []string { return ReachableClusters(observed) }

// Deprecated: Use [NeedsCAStatus].
func AsksCA(in Input) bool { return NeedsCAStatus(in) }

// Deprecated: Use [NeedsMemberList].
func AsksMembers(in Input) bool { return NeedsMemberList(in) }

// Deprecated: Use [ReplicasToQueryForQuorum].
func AsksQuorum(in Input) []regions.ReplicaID { return ReplicasToQueryForQuorum(in) }

// Deprecated: Use [CAExpiryWarning].
func AuthorityEndsFirst(t *regions.Topology, cluster string, all []regions.ClusterState) string {
	return CAExpiryWarning(t, cluster, all)
}

// Deprecated: Use [ExpectedWait].
type Await = ExpectedWait

// Deprecated: Use [WaitReason].
type Awaited = WaitReason

// Deprecated: Use [UnavailableHostnames].
func Away(t *regions.Topology, states []regions.ClusterState) []string {
	return UnavailableHostnames(t, states)
}

// Deprecated: Use [Baseline].
type Basis = Baseline

// Deprecated: Use [Baseline.OverrideFlags].
func (b Baseline) Overrides() []string { return b.OverrideFlags() }

// Deprecated: Use [DestroyWaitConditions].
func BeforeDestroy(in Input) []string { return DestroyWaitConditions(in) }

// Deprecated: Use [BlockedPodCIDRs].
func Beyond(t *regions.Topology, isolated []string, cluster string) []string {
	return BlockedPodCIDRs(t, isolated, cluster)
}

// Deprecated: Use [ReadinessBlocker].
func Blocker(state regions.ClusterState, id regions.ReplicaID, want Condition) string {
	return ReadinessBlocker(state, id, want)
}

// Deprecated: Use [ReadinessBlockerVerbatim].
func BlockerVerbatim(state regions.ClusterState, id regions.ReplicaID, want Condition) string {
	return ReadinessBlockerVerbatim(state, id, want)
}

// Deprecated: Use [SurvivalGoalViolation].
func BreaksPromise(e regions.FaultTolerance, goal regions.Failure) string {
	return SurvivalGoalViolation(e, goal)
}

// Deprecated: Use [RestoreRegionsHint].
func BringBack(regions []string) string { return RestoreRegionsHint(regions) }

// Deprecated: Use [BuildDeleteRetainedPVCs].
func BuildDiscard(in Input, names []string) *Plan { return BuildDeleteRetainedPVCs(in, names) }

// Deprecated: Use [ReplicasToCheckCertificates].
func CertificatesAsks(in Input) []regions.ReplicaID { return ReplicasToCheckCertificates(in) }

// Deprecated: Use [RunsWithCertificates].
func Certified(t *regions.Topology, state regions.ClusterState) bool {
	return RunsWithCertificates(t, state)
}

// Deprecated: Use [DetectTemplateDrift].
func Changed(cluster string, sts regions.StatefulSetState, planned map[string]any) *TemplateDriftError {
	return DetectTemplateDrift(cluster, sts, planned)
}

// Deprecated: Use [PVCTemplateNames].
func ClaimTemplatesOf(sts map[string]any) []string { return PVCTemplateNames(sts) }

// Deprecated: Use [ClusterBaseline].
type ClusterBasis = ClusterBaseline

// Deprecated: Use [ClustersInRegions].
func ClustersOf(t *regions.Topology, names []string) []string { return ClustersInRegions(t, names) }

// Deprecated: Use [ClustersOfReplicas].
func ClustersWith(ids []regions.ReplicaID) []string { return ClustersOfReplicas(ids) }

// Deprecated: Use [EffectiveProfileForPod].
func CommandsIn(t *regions.Topology, profile kustomize.Profile, pod map[string]any) kustomize.Profile {
	return EffectiveProfileForPod(t, profile, pod)
}

// Deprecated: Use [ConditionRolledOut].
const ConditionSettled = ConditionRolledOut

// Deprecated: Use [ConditionDNSServerReady].
const ConditionStanding = ConditionDNSServerReady

// Deprecated: Use [ReplanSaved].
func Continue(s *SavedPlan, in Input) (*Plan, []Drift) { return ReplanSaved(s, in) }

// Deprecated: Use [OverQuotaMessage].
func CrampedText(m answers.QuotaUsage) string { return OverQuotaMessage(m) }

// Deprecated: Use [DNSCredentialsUpdates].
func CredentialsDue(t *regions.Topology, states []regions.ClusterState) []DNSCredentialsUpdate {
	return DNSCredentialsUpdates(t, states)
}

// Deprecated: Use [ReplicasToRemove].
func Departing(in Input) []regions.ReplicaID { return ReplicasToRemove(in) }

// Deprecated: Use [VolumeToDelete].
type Discard = VolumeToDelete

// Deprecated: Use [VolumeAtRiskReason].
func DiskGoes(state regions.ClusterState, id regions.ReplicaID) string {
	return VolumeAtRiskReason(state, id)
}

// Deprecated: Use [DistributionBlockers].
func Distrust(t *regions.Topology, cluster string, states []regions.ClusterState, now time.Time) []string {
	return DistributionBlockers(t, cluster, states, now)
}

// Deprecated: Use [DownReplicas].
func Down(states []regions.ClusterState) map[regions.ReplicaID]bool { return DownReplicas(states) }

// Deprecated: Use [DataVersionQuery].
func DowngradeAsks(in Input) *kustomize.Hook { return DataVersionQuery(in) }

// Deprecated: Use [Drill.KeepsReplicasDown].
func (r Drill) TakesAway() bool { return r.KeepsReplicasDown() }

// Deprecated: Use [DNSCredentialsUpdate].
type DueCredentials = DNSCredentialsUpdate

// Deprecated: Use [ReplicaEffect].
type Effect = ReplicaEffect

// Deprecated: Use [EffectStops].
const Ends = EffectStops

// Deprecated: Use [ReasonEvacuated].
const Evacuated = ReasonEvacuated

// Deprecated: Use [ExpectedReplicas].
func Expected(state regions.ClusterState) []regions.ReplicaID { return ExpectedReplicas(state) }

// Deprecated: Use [MembersToForceRemove].
func Expelled(members regions.DatabaseMembers, clusters []string) regions.DatabaseMembers {
	return MembersToForceRemove(members, clusters)
}

// Deprecated: Use [CurrentFaultTolerance].
func ExposureNow(t *regions.Topology, states []regions.ClusterState) regions.FaultTolerance {
	return CurrentFaultTolerance(t, states)
}

// Deprecated: Use [DisplayedFaultTolerance].
func ExposureShown(rules []regions.ReplicationRule, t *regions.Topology, states []regions.ClusterState,
	known regions.DepartingReplicas,
) regions.FaultTolerance {
	return DisplayedFaultTolerance(rules, t, states, known)
}

// Deprecated: Use [FaultToleranceWithRules].
func ExposureUnder(rules []regions.ReplicationRule, t *regions.Topology, states []regions.ClusterState) regions.FaultTolerance {
	return FaultToleranceWithRules(rules, t, states)
}

// Deprecated: Use [Fault.IsNetworkPartition].
func (f Fault) Cuts() bool { return f.IsNetworkPartition() }

// Deprecated: Use [FaultDNS].
const FaultNames = FaultDNS

// Deprecated: Use [FindStatefulSet].
func FindSet(state regions.ClusterState, pool string) *regions.StatefulSetState {
	return FindStatefulSet(state, pool)
}

// Deprecated: Use [PendingDeletions].
func Fleeting(in Input) []string { return PendingDeletions(in) }

// Deprecated: Use [TemplateDriftError].
type ForeignTemplate = TemplateDriftError

// Deprecated: Use [QuotaExhaustedMessage].
func FullText(cfg kustomize.QuotaHooks) string { return QuotaExhaustedMessage(cfg) }

// Deprecated: Use [DeletionTimeout].
const GoesWithin = DeletionTimeout

// Deprecated: Use [FileSystemResizeTimeout].
func GrowsWithin(t *regions.Topology) time.Duration { return FileSystemResizeTimeout(t) }

// Deprecated: Use [MajorityView].
func Heard(t *regions.Topology, without []string, observed []Observation) []Observation {
	return MajorityView(t, without, observed)
}

// Deprecated: Use [DeferredStep].
type Held = DeferredStep

// Deprecated: Use [HookBlockFinalization].
const HookHold = HookBlockFinalization

// Deprecated: Use [HookStartRollbackWindow].
const HookUpdated = HookStartRollbackWindow

// Deprecated: Use [Hostname].
func Host(t *regions.Topology, id regions.ReplicaID) string { return Hostname(t, id) }

// Deprecated: Use [HostnameFromPod].
func HostIn(t *regions.Topology, id regions.ReplicaID, pod map[string]any) string {
	return HostnameFromPod(t, id, pod)
}

// Deprecated: Use [CurrentHostname].
func HostNow(t *regions.Topology, state regions.ClusterState, id regions.ReplicaID) string {
	return CurrentHostname(t, state, id)
}

// Deprecated: Use [CurrentHostnames].
func HostsNow(t *regions.Topology, state regions.ClusterState) map[regions.ReplicaID]string {
	return CurrentHostnames(t, state)
}

// Deprecated: Use [ReissueCertificatesHint].
func HowToRenew(t *regions.Topology, cluster string) string {
	return ReissueCertificatesHint(t, cluster)
}

// Deprecated: Use [ContainerImage].
func ImageIn(template map[string]any, container string) string {
	return ContainerImage(template, container)
}

// Deprecated: Use [Input.EffectiveProfile].
func (in Input) Commands() kustomize.Profile { return in.EffectiveProfile() }

// Deprecated: Use [Input.RebuiltClusterUIDs].
func (in Input) Shown() map[string]string { return in.RebuiltClusterUIDs() }

// Deprecated: Use [Input.LockTerm].
func (in Input) Term() regions.Term { return in.LockTerm() }

// Deprecated: Use [KindDeleteRetainedPVCs].
const KindDiscard = KindDeleteRetainedPVCs

// Deprecated: Use [KindReplaceVolume].
const KindDisk = KindReplaceVolume

// Deprecated: Use [KindDeleteData].
const KindErase = KindDeleteData

// Deprecated: Use [KindForceRemoveMembers].
const KindExpel = KindForceRemoveMembers

// Deprecated: Use [KindUnregisterCluster].
const KindForget = KindUnregisterCluster

// Deprecated: Use [KindMarkForReplacement].
const KindGiveUp = KindMarkForReplacement

// Deprecated: Use [KindExpandPVC].
const KindGrow = KindExpandPVC

// Deprecated: Use [KindEvacuate].
const KindLeave = KindEvacuate

// Deprecated: Use [KindMemberList].
const KindList = KindMemberList

// Deprecated: Use [KindHealthCheck].
const KindProbe = KindHealthCheck

// Deprecated: Use [KindCheckConnectivity].
const KindReach = KindCheckConnectivity

// Deprecated: Use [KindCancelRemoval].
const KindRecall = KindCancelRemoval

// Deprecated: Use [KindRecreateStatefulSet].
const KindRemake = KindRecreateStatefulSet

// Deprecated: Use [KindDecommission].
const KindRemove = KindDecommission

// Deprecated: Use [KindRecreatePod].
const KindReplace = KindRecreatePod

// Deprecated: Use [KindPrune].
const KindRetire = KindPrune

// Deprecated: Use [KindScaleDown].
const KindShrink = KindScaleDown

// Deprecated: Use [KindUninstallCluster].
const KindWithdraw = KindUninstallCluster

// Deprecated: Use [RemovedClusterView].
type LeaverView = RemovedClusterView

// Deprecated: Use [DurationEstimate].
type Length = DurationEstimate

// Deprecated: Use [EffectChecks].
const Looks = EffectChecks

// Deprecated: Use [CheckCACreation].
func MakesCA(in Input) (string, error) { return CheckCACreation(in) }

// Deprecated: Use [SetTrustAnnotation].
func MarkTrust(in Input) bool { return SetTrustAnnotation(in) }

// Deprecated: Use [PossiblyRunningReplicas].
func MayRun(states []regions.ClusterState) []regions.ReplicaID {
	return PossiblyRunningReplicas(states)
}

// Deprecated: Use [PossibleQuorumReason].
func MayServe(profile kustomize.Profile, unreachable []string, running []regions.ReplicaID, answers []QuorumAnswer) string {
	return PossibleQuorumReason(profile, unreachable, running, answers)
}

// Deprecated: Use [DescribeMissingStatefulSet].
func MissingSet(state regions.ClusterState, name string) string {
	return DescribeMissingStatefulSet(state, name)
}

// Deprecated: Use [HasMountedVolumes].
func Mounted(state regions.ClusterState, id regions.ReplicaID) bool {
	return HasMountedVolumes(state, id)
}

// Deprecated: Use [Drift].
type Moved = Drift

// Deprecated: Use [NameCollision].
type Namesakes = NameCollision

// Deprecated: Use [ReasonNamespaceTerminating].
const NamespaceGoes = ReasonNamespaceTerminating

// Deprecated: Use [NeedsPreviousTemplates].
func NeedsFormer(in Input) bool { return NeedsPreviousTemplates(in) }

// Deprecated: Use [MissingDNSServerRefusal].
func NoNameServer(t *regions.Topology) (Refusal, bool) { return MissingDNSServerRefusal(t) }

// Deprecated: Use [NoReplicaUsesTLS].
func NoneSecure(t *regions.Topology, states []regions.ClusterState) bool {
	return NoReplicaUsesTLS(t, states)
}

// Deprecated: Use [OnlineExpansionFailedMessage].
func NotWhileMounted(v regions.Volume) string { return OnlineExpansionFailedMessage(v) }

// Deprecated: Use [AllowingPolicies].
type Opening = AllowingPolicies

// Deprecated: Use [StatefulSetsOutOfSync].
func OtherTemplates(in Input) []string { return StatefulSetsOutOfSync(in) }

// Deprecated: Use [ImageTagsDiffer].
func OtherVersion(a, b string) bool { return ImageTagsDiffer(a, b) }

// Deprecated: Use [PVCTemplatesDiffer].
func OtherVolumes(sts regions.StatefulSetState, desired map[string]any) bool {
	return PVCTemplatesDiffer(sts, desired)
}

// Deprecated: Use [RunEstimate].
type Outlook = RunEstimate

// Deprecated: Use [UserCertificate].
type OwnCertificate = UserCertificate

// Deprecated: Use [UserSecrets].
type OwnSecrets = UserSecrets

// Deprecated: Use [OwnedObjects].
func Owned(refs []regions.ObjectRef, namespace string, desired []map[string]any) []regions.ObjectRef {
	return OwnedObjects(refs, namespace, desired)
}

// Deprecated: Use [TransientWaitConditions].
func Passing(in Input) []string { return TransientWaitConditions(in) }

// Deprecated: Use [PendingUpdateReason].
func Pending(state regions.ClusterState, sts regions.StatefulSetState) string {
	return PendingUpdateReason(state, sts)
}

// Deprecated: Use [PlacementQuery].
func PlacementAsks(in Input) *kustomize.Hook { return PlacementQuery(in) }

// Deprecated: Use [Plan.ReachableClusters].
func (p *Plan) Answering() []string { return p.ReachableClusters() }

// Deprecated: Use [Plan.NodeWaitConditions].
func (p *Plan) AwaitedNodes(step Step, states []regions.ClusterState) []string {
	return p.NodeWaitConditions(step, states)
}

// Deprecated: Use [Plan.UnavailableClusters].
func (p *Plan) Away() []string { return p.UnavailableClusters() }

// Deprecated: Use [Plan.SummaryLine].
func (p *Plan) Brief() string { return p.SummaryLine() }

// Deprecated: Use [Plan.HasOnlyTransientRefusals].
func (p *Plan) Early() bool { return p.HasOnlyTransientRefusals() }

// Deprecated: Use [Plan.EvacuatedRegions].
func (p *Plan) Evacuated() []string { return p.EvacuatedRegions() }

// Deprecated: Use [Plan.IrreversibleEffects].
func (p *Plan) Final() []string { return p.IrreversibleEffects() }

// Deprecated: Use [Plan.IsRefusedRegardlessOfOutage].
func (p *Plan) Firm() bool { return p.IsRefusedRegardlessOfOutage() }

// Deprecated: Use [Plan.HasStep].
func (p *Plan) Has(trait func(Traits) bool) bool { return p.HasStep(trait) }

// Deprecated: Use [Plan.DefersUpdateOf].
func (p *Plan) HoldsBack(id regions.ReplicaID) bool { return p.DefersUpdateOf(id) }

// Deprecated: Use [Plan.InstallsDatabase].
func (p *Plan) Installs() bool { return p.InstallsDatabase() }

// Deprecated: Use [Plan.EvacuatedReplicas].
func (p *Plan) Leaving() []regions.ReplicaID { return p.EvacuatedReplicas() }

// Deprecated: Use [Plan.UnreachableClusters].
func (p *Plan) Mute() []string { return p.UnreachableClusters() }

// Deprecated: Use [Plan.ClustersWithTerminatingNamespace].
func (p *Plan) NamespacesGoing() []string { return p.ClustersWithTerminatingNamespace() }

// Deprecated: Use [Plan.GoalDuringDisruption].
func (p *Plan) PromisedMeanwhile() regions.Failure { return p.GoalDuringDisruption() }

// Deprecated: Use [Plan.RemovedReplicas].
func (p *Plan) Removed() []regions.ReplicaID { return p.RemovedReplicas() }

// Deprecated: Use [Plan.ResizesVolumesIn].
func (p *Plan) Resizes(cluster string) bool { return p.ResizesVolumesIn(cluster) }

// Deprecated: Use [Plan.RestorableRegions].
func (p *Plan) Restorable() []string { return p.RestorableRegions() }

// Deprecated: Use [Plan.RBACMode].
func (p *Plan) Rights() string { return p.RBACMode() }

// Deprecated: Use [Plan.ModifiesRetainedVolumes].
func (p *Plan) TouchesDisks(state regions.ClusterState) (bool, bool) {
	return p.ModifiesRetainedVolumes(state)
}

// Deprecated: Use [Plan.RollsOutTemplates].
func (p *Plan) Tries() bool { return p.RollsOutTemplates() }

// Deprecated: Use [Plan.UnreachableOrTerminating].
func (p *Plan) Unreachable() []string { return p.UnreachableOrTerminating() }

// Deprecated: Use [Plan.DeferredUntil].
func (p *Plan) Until() string { return p.DeferredUntil() }

// Deprecated: Use [Plan.UntouchedRemovedClusters].
func (p *Plan) Untouched() []string { return p.UntouchedRemovedClusters() }

// Deprecated: Use [PoolBaseline].
type PoolBasis = PoolBaseline

// Deprecated: Use [SurvivalGoal].
type Promise = SurvivalGoal

// Deprecated: Use [CheckRotation].
func RefuseRotation(in Input, rotation Rotation) *Plan { return CheckRotation(in, rotation) }

// Deprecated: Use [CARefusal].
func RefusedCA(in Input) *Refusal { return CARefusal(in) }

// Deprecated: Use [EffectChangesMembership].
const Regroups = EffectChangesMembership

// Deprecated: Use [IsPartitionReleased].
func Released(state regions.ClusterState, sts regions.StatefulSetState) bool {
	return IsPartitionReleased(state, sts)
}

// Deprecated: Use [CAAutoRenewalWarning].
func RenewsItself(t *regions.Topology, states []regions.ClusterState) string {
	return CAAutoRenewalWarning(t, states)
}

// Deprecated: Use [Restart.ReplicasIn].
func (r Restart) In(t *regions.Topology, state regions.ClusterState) []regions.ReplicaID {
	return r.ReplicasIn(t, state)
}

// Deprecated: Use [Restart.Includes].
func (r Restart) Names(id regions.ReplicaID) bool { return r.Includes(id) }

// Deprecated: Use [EffectRestarts].
const Restarts = EffectRestarts

// Deprecated: Use [RevisionChangeOnRestart].
func ReturnsChanged(state regions.ClusterState, id regions.ReplicaID) string {
	return RevisionChangeOnRestart(state, id)
}

// Deprecated: Use [Headroom].
type Room = Headroom

// Deprecated: Use [RotateCA].
const RotateAuthority = RotateCA

// Deprecated: Use [EffectiveReplicationRules].
func Rules(in Input) []regions.ReplicationRule { return EffectiveReplicationRules(in) }

// Deprecated: Use [RunsWithoutTLS].
func RunsInsecurely(t *regions.Topology, state regions.ClusterState, pod regions.PodState) bool {
	return RunsWithoutTLS(t, state, pod)
}

// Deprecated: Use [SavedPlan].
type Saved = SavedPlan

// Deprecated: Use [SavedPlan.CountCompletedSteps].
func (s *SavedPlan) Done(remaining *Plan) int { return s.CountCompletedSteps(remaining) }

// Deprecated: Use [SavedPlan.OfflineDrift].
func (s *SavedPlan) MovedOffline(in Input) []Drift { return s.OfflineDrift(in) }

// Deprecated: Use [SecretsToCheck].
func SecretsAsks(in Input) map[string][]string { return SecretsToCheck(in) }

// Deprecated: Use [MaskUnusableClusters].
func SetAside(in Input) []Observation { return MaskUnusableClusters(in) }

// Deprecated: Use [StatefulSetsDigest].
func SetsDigest(desired map[string][]map[string]any) string { return StatefulSetsDigest(desired) }

// Deprecated: Use [FindNameCollisions].
func SharedNames(t *regions.Topology, states []regions.ClusterState) []NameCollision {
	return FindNameCollisions(t, states)
}

// Deprecated: Use [NameCollisionWarning].
func SharedNamesWarning(all []NameCollision) string { return NameCollisionWarning(all) }

// Deprecated: Use [UsesUserCertificates].
func ShowsOwnCertificates(t *regions.Topology, state regions.ClusterState, pod regions.PodState) bool {
	return UsesUserCertificates(t, state, pod)
}

// Deprecated: Use [ReasonUnreachable].
const Silent = ReasonUnreachable

// Deprecated: Use [SeedReplicas].
func Slots(in Input) []regions.ReplicaID { return SeedReplicas(in) }

// Deprecated: Use [DataSizeQuery].
func SpaceAsks(in Input) *kustomize.QuotaHooks { return DataSizeQuery(in) }

// Deprecated: Use [StartsWithStaticMembers].
func StartsStatic(profile kustomize.Profile, state regions.ClusterState, id regions.ReplicaID) bool {
	return StartsWithStaticMembers(profile, state, id)
}

// Deprecated: Use [ReachableStates].
func States(observed []Observation) []regions.ClusterState { return ReachableStates(observed) }

// Deprecated: Use [WithoutRemovedClusters].
func Staying(in Input) Input { return WithoutRemovedClusters(in) }

// Deprecated: Use [VolumesToCheck].
func StorageAsks(in Input) map[string][]regions.Volume { return VolumesToCheck(in) }

// Deprecated: Use [ClusterUIDMismatch].
type Stranger = ClusterUIDMismatch

// Deprecated: Use [StaleClusterEntries].
func Strangers(t *regions.Topology, record regions.StateConfigMap, dropped map[string]string) []string {
	return StaleClusterEntries(t, record, dropped)
}

// Deprecated: Use [RebuiltCluster].
type Successor = RebuiltCluster

// Deprecated: Use [AdoptOrphans].
func TakeUp(state regions.ClusterState, desired map[string]any, previous PodTemplates) (map[string]any, error) {
	return AdoptOrphans(state, desired, previous)
}

// Deprecated: Use [PodTemplates].
type Templates = PodTemplates

// Deprecated: Use [PodTemplatesOf].
func TemplatesOf(desired map[string][]map[string]any) PodTemplates { return PodTemplatesOf(desired) }

// Deprecated: Use [UnrecordedTrustBundles].
func TrustUnrecorded(in Input) map[string]string { return UnrecordedTrustBundles(in) }

// Deprecated: Use [CertificateProblems].
func UnfitCertificates(t *regions.Topology, seeds []regions.ReplicaID, cluster string, states []regions.ClusterState,
	now time.Time,
) []string {
	return CertificateProblems(t, seeds, cluster, states, now)
}

// Deprecated: Use [MemberCertificateProblem].
func UnfitMember(t *regions.Topology, state regions.ClusterState, pod regions.PodState, cert UserCertificate) string {
	return MemberCertificateProblem(t, state, pod, cert)
}

// Deprecated: Use [UpgradeBlockerQueries].
func UpgradeAsks(in Input) []kustomize.FinalizationBlocker { return UpgradeBlockerQueries(in) }

// Deprecated: Use [UnfinalizedUpgrade].
func UpgradeOpen(t *regions.Topology, states []regions.ClusterState) (*regions.UpgradeRecord, time.Time) {
	return UnfinalizedUpgrade(t, states)
}

// Deprecated: Use [PodWaitingReason].
func WaitsFor(pod regions.PodState) string { return PodWaitingReason(pod) }

// Deprecated: Use [IntendedChanges].
func WhatChanges(in Input, p *Plan) []regions.Change { return IntendedChanges(in, p) }

// Deprecated: Use [answers.HealthResponse].
type Answer = answers.HealthResponse

// Deprecated: Use [answers.Output].
type Output = answers.Output

// Deprecated: Use [answers.QuorumStatus].
type QuorumAnswer = answers.QuorumStatus

// Deprecated: Use [answers.Disk].
type Disk = answers.Disk

// Deprecated: Use the constants of package answers.
const (
	QuorumPatience = answers.QuorumQueryTimeout
	QuorumAtOnce   = answers.QuorumQueryConcurrency
)

// Deprecated: Use [answers.EvaluateHealth].
func Judge(gate kustomize.Gate, port int, responses []Answer, hosts []string) []string {
	return answers.EvaluateHealth(gate, port, responses, hosts)
}

// Deprecated: Use [answers.EvaluateHealthForScaleUp].
func JudgeGrowing(gate kustomize.Gate, port int, responses []Answer, hosts, absent []string) []string {
	return answers.EvaluateHealthForScaleUp(gate, port, responses, hosts, absent)
}

// Deprecated: Use [answers.EvaluateHealthExcluding].
func JudgeWithout(gate kustomize.Gate, port int, responses []Answer, hosts, absent []string) []string {
	return answers.EvaluateHealthExcluding(gate, port, responses, hosts, absent)
}

// Deprecated: Use [answers.ReadLeader].
func ReadLeader(ask kustomize.LeaderQuery, stdout string) (self string, leader string, err error) {
	return answers.ReadLeader(ask, stdout)
}

// Deprecated: Use [answers.CheckMemberAddress].
func ReadAddress(cfg kustomize.Address, stdout, host string, port int) (member string, right bool, err error) {
	return answers.CheckMemberAddress(cfg, stdout, host, port)
}

// Deprecated: Use [answers.ReadReplication].
func ReadReplication(cfg kustomize.Replication, stdout string) ([]regions.ReplicationRule, error) {
	return answers.ReadReplication(cfg, stdout)
}

// Deprecated: Use [answers.CountVotingMembers].
func ReadVoters(cfg kustomize.Voters, stdout string) ([]regions.ReplicationRule, error) {
	return answers.CountVotingMembers(cfg, stdout)
}

// Deprecated: Use [answers.ReadDisks].
func ReadDisks(cfg kustomize.DiskUsageQuery, stdout string) ([]Disk, error) {
	return answers.ReadDisks(cfg, stdout)
}

// Deprecated: Use [answers.ReadQuorum].
func ReadQuorum(hooks kustomize.Hooks, id regions.ReplicaID, serves, noQuorum Output) QuorumAnswer {
	return answers.ReadQuorum(hooks, id, serves, noQuorum)
}

// Deprecated: Use [answers.SupportsQuorumQuery].
func KnowsQuorum(hooks kustomize.Hooks) bool { return answers.SupportsQuorumQuery(hooks) }

// Deprecated: Use [answers.FailedOutput].
func Unanswered(argv []string, reason string) Output { return answers.FailedOutput(argv, reason) }
