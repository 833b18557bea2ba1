package regions

// shape describes a layout: for each region its zones, for each zone its number of replicas.
type shape [][]int

// usual is three regions of three replicas, one in each of three zones.
func usual() shape { return shape{{1, 1, 1}, {1, 1, 1}, {1, 1, 1}} }
