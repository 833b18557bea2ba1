package discover

// Deprecated: Use [ProposedCluster].
type Found = ProposedCluster

// Deprecated: Use [SkippedContext].
type LeftOut = SkippedContext

// Deprecated: Use [UnreachableContext].
type Silent = UnreachableContext
