package discover

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

type promise struct {
	failure, whileUpdating regions.Failure
	voters                 int
	why                    []string
}

// promised returns the goals that Parse computed for a draft without any.
func (b *builder) promised(draft *regions.Topology) promise {
	if draft == nil || draft.Spec.Survive.Model == regions.ModelNone || draft.Spec.Survive.Failure == "" || len(b.found) == 0 {
		return promise{}
	}
	s := draft.Spec.Survive
	p := promise{failure: s.Failure, whileUpdating: s.WhileUpdating, voters: s.Voters}
	replicas := 0
	zoned := map[[2]string]bool{} // zone names are unique only within a region
	for _, f := range b.found {
		replicas += f.Replicas
		for _, z := range f.Zones {
			zoned[[2]string{f.Region, z}] = true
		}
	}
	p.why = append(p.why, fmt.Sprintf("The database tolerates the loss of one %s in steady state%s. No stronger survival goal is "+
		"possible with %s in %s and %s.", s.Failure, whileText(s.WhileUpdating), count(replicas, "replica", "replicas"),
		count(len(b.regions()), "region", "regions"), count(len(zoned), "zone", "zones")))
	if s.Failure == regions.FailureNone {
		p.why[0] = fmt.Sprintf("With %s in %s, the database cannot tolerate the loss of a node.", count(replicas, "replica",
			"replicas"), count(len(b.regions()), "region", "regions"))
	}
	if hint := b.regionPromiseHint(p); hint != "" {
		p.why = append(p.why, hint)
	}
	return p
}

func whileText(f regions.Failure) string {
	if f == "" || f == regions.FailureNone {
		return ". While a replica restarts, it tolerates no further failure"
	}
	return fmt.Sprintf(", and the loss of one %s while a replica restarts", f)
}

// regionPromiseHint uses validation to find what tolerating the loss of a region would require.
func (b *builder) regionPromiseHint(p promise) string {
	if p.failure == regions.FailureRegion {
		return ""
	}
	_, problems := regions.Parse(b.text(promise{failure: regions.FailureRegion}), "")
	for _, problem := range problems.Errors() {
		if _, change, known := strings.Cut(problem.Hint, regions.RepairFor(regions.FailureRegion)); known &&
			problem.Code == "promise-not-kept" {
			return "To tolerate the loss of one region, " + change + "."
		}
	}
	return ""
}

// regions returns the regions in file order.
func (b *builder) regions() []string {
	var out []string
	for _, f := range b.found {
		out = append(out, f.Region)
	}
	return slices.Compact(out)
}

// rollout puts the regions with the fewest replicas first, to limit the impact of a bad change.
func (b *builder) rollout() []string {
	sizes := map[string]int{}
	for _, f := range b.found {
		sizes[f.Region] += f.Replicas
	}
	out := b.regions()
	slices.SortStableFunc(out, func(x, y string) int { return cmp.Compare(sizes[x], sizes[y]) })
	return out
}

// request returns the largest preset size that fits twice on the smallest node.
func (b *builder) request() (cpu, memory, why string) {
	const gi = int64(1) << 30
	var milli, bytes int64
	for _, f := range b.found {
		for _, n := range f.facts.Nodes {
			milli, bytes = smallerKnown(milli, n.MilliCPU), smallerKnown(bytes, n.Memory)
		}
	}
	cpu, memory = "250m", "512Mi"
	for _, size := range []struct {
		milli int64
		text  string
	}{{500, "500m"}, {1000, `"1"`}, {2000, `"2"`}, {4000, `"4"`}} {
		if milli == 0 && size.milli <= 2000 || 2*size.milli <= milli {
			cpu = size.text
		}
	}
	for _, size := range []struct {
		bytes int64
		text  string
	}{{gi, "1Gi"}, {2 * gi, "2Gi"}, {4 * gi, "4Gi"}, {8 * gi, "8Gi"}, {16 * gi, "16Gi"}} {
		if bytes == 0 && size.bytes <= 8*gi || 2*size.bytes <= bytes {
			memory = size.text
		}
	}
	if milli == 0 || bytes == 0 {
		return cpu, memory, "An estimate, because no node reports its capacity. Requests equal limits (Guaranteed QoS), so other pods " +
			"cannot starve the database."
	}
	return cpu, memory, "At most half the capacity of the smallest node. Requests equal limits (Guaranteed QoS), so other pods cannot " +
		"starve the database."
}

func smallerKnown(a, b int64) int64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

func sortedKeys(m map[string]int) []string { return slices.Sorted(maps.Keys(m)) }
