package regions

// layoutShape is the number of replicas by region and zone.
type layoutShape [][]int

// threeByThreeShape is three regions of three replicas, one in each of three zones.
func threeByThreeShape() layoutShape { return layoutShape{{1, 1, 1}, {1, 1, 1}, {1, 1, 1}} }
