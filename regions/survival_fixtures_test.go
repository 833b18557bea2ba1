package regions

// layoutShape is the number of replicas by region and zone.
type layoutShape [][]int
