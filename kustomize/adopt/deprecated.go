package adopt

// Deprecated: Use [AmbiguousStatefulSetError].
type Ambiguous = AmbiguousStatefulSetError

// Deprecated: Use [GenerateFiles].
func Files(clusters []Cluster, o Options) (Result, error) { return GenerateFiles(clusters, o) }

// Deprecated: Use [RegionExpansionFile].
const SpreadFile = RegionExpansionFile

// Deprecated: Use [NotAdoptableError].
type Unfit = NotAdoptableError
