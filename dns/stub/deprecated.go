package stub

import (
	"net/netip"

	"quorate.dev/quorate/regions"
)

// Deprecated: Use [VerdictManualChange].
const AddOnWrites = VerdictManualChange

// Deprecated: Use [NodeLocalDNSConfigMapNames].
func CacheNames() []string { return NodeLocalDNSConfigMapNames() }

// Deprecated: Use [DetectFlavour].
func Detect(coredns Config, labels map[string]string, kubeDNS bool) (Flavour, error) {
	return DetectFlavour(coredns, labels, kubeDNS)
}

// Deprecated: Use [Edit.HasChanges].
func (e Edit) Changes() bool { return e.HasChanges() }

// Deprecated: Use [ExternalEditError].
type EditedError = ExternalEditError

// Deprecated: Use [CorefileSource.WithCorefile].
func (f CorefileSource) With(corefile string) (string, error) { return f.WithCorefile(corefile) }

// Deprecated: Use [Flavour.IsAppliedManually].
func (f Flavour) IsPrinted() bool { return f.IsAppliedManually() }

// Deprecated: Use [CoreDNSSettings].
type Host = CoreDNSSettings

// Deprecated: Use [CombinedVerdict].
func Judge(edits []ClusterEdit) Verdict { return CombinedVerdict(edits) }

// Deprecated: Use [ClusterEdit].
type Part = ClusterEdit

// Deprecated: Use [ClusterEdit.NeedsManualChange].
func (p ClusterEdit) ByAddOn() bool { return p.NeedsManualChange() }

// Deprecated: Use [ClusterEdit.HasChanges].
func (p ClusterEdit) Changes() bool { return p.HasChanges() }

// Deprecated: Use [ClusterEdit.IsRefused].
func (p ClusterEdit) Refused() bool { return p.IsRefused() }

// Deprecated: Use [ClusterEdit.IsOutOfSync].
func (p ClusterEdit) Unsettled() bool { return p.IsOutOfSync() }

// Deprecated: Use [PlanNodeLocalDNS].
func PlanCache(in Input) (Edit, bool, error) { return PlanNodeLocalDNS(in) }

// Deprecated: Use [VerdictRefused].
const Refused = VerdictRefused

// Deprecated: Use [VerdictUpToDate].
const Settled = VerdictUpToDate

// Deprecated: Use [Platform].
type Surroundings = Platform

// Deprecated: Use [Platform.UsesCloudDNS].
func (s Platform) CloudDNS() bool { return s.UsesCloudDNS() }

// Deprecated: Use [Platform.HasNodeLocalDNS].
func (s Platform) HasCache() bool { return s.HasNodeLocalDNS() }

// Deprecated: Use [Platform.DescribeResolver].
func (s Platform) Program(f Flavour) string { return s.DescribeResolver(f) }

// Deprecated: Use [Unobservable].
const Unseen = Unobservable

// Deprecated: Use [VerdictWritable].
const Writable = VerdictWritable

// Deprecated: Use [ForwardingChainEntry].
func Chain(in ChainInput, cluster string) (Entry, error) { return ForwardingChainEntry(in, cluster) }

// Deprecated: Use [DelegationEntry].
func Delegation(t *regions.Topology, servers []netip.AddrPort) (Entry, error) {
	return DelegationEntry(t, servers)
}

// Deprecated: Use [CorefileSource].
type File = CorefileSource

// Deprecated: Use [ParseCorefileSource].
func ReadFile(text, configMap string) (CorefileSource, error) {
	return ParseCorefileSource(text, configMap)
}
