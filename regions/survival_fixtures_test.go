package regions

// shape is the number of replicas by region and zone.
type shape [][]int

// usual is three regions of three replicas, one in each of three zones.
func usual() shape { return shape{{1, 1, 1}, {1, 1, 1}, {1, 1, 1}} }
