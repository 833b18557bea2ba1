package survival

// Deprecated: Use [FaultTolerance.HasQuorum].
func (e FaultTolerance) Available() bool { return e.HasQuorum() }

// Deprecated: Use [FaultTolerance.LargestTolerated].
func (e FaultTolerance) Strongest() Failure { return e.LargestTolerated() }

// Deprecated: Use [Layout.FaultTolerance].
func (l Layout) Exposure(down map[ReplicaID]bool) FaultTolerance { return l.FaultTolerance(down) }

// Deprecated: Use [Layout.CanSpreadVoters].
func (l Layout) HasPlacesFor(voters int) bool { return l.CanSpreadVoters(voters) }

// Deprecated: Use [Layout.LargestTolerated].
func (l Layout) Strongest(maxDown int) Failure { return l.LargestTolerated(maxDown) }

// Deprecated: Use [Layout.WeakestRule].
func (l Layout) Weakest() (ReplicationRule, bool) { return l.WeakestRule() }

// Deprecated: Use [Layout.WorstFaultTolerance].
func (l Layout) WorstExposure(n int) FaultTolerance { return l.WorstFaultTolerance(n) }

// Deprecated: Use [RangePlacement.AsReplicationRule].
func (p RangePlacement) Rule(voters int) ReplicationRule { return p.AsReplicationRule(voters) }

// Deprecated: Use [ReplicaID.HasPlausibleOrdinal].
func (id ReplicaID) Possible() bool { return id.HasPlausibleOrdinal() }
