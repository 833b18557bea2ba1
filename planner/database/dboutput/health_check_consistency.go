package dboutput

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
)

// clusterView holds the columns of one cluster's output that must match across clusters.
type clusterView struct {
	source string            // "cluster NAME", or the replica's host name
	rows   map[string]string // formatted columns by key
}

func describeClusterDisagreements(t profiles.HealthTable, views []clusterView) []string {
	if len(t.SameEverywhere) == 0 {
		return nil
	}
	keys := map[string]bool{}
	for _, v := range views {
		for key := range v.rows {
			keys[key] = true
		}
	}
	var out []string
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		var reports []string
		versions := map[string]bool{}
		for _, v := range views {
			text, listed := v.rows[key]
			if !listed {
				text = "no such entry"
			}
			versions[text] = true
			reports = append(reports, v.source+" reports "+text)
		}
		if len(versions) > 1 {
			out = append(out, fmt.Sprintf("the clusters report different %s for %s: %s", t.Name, cmp.Or(truncateToOneLine(key),
				"an unnamed entry"), strings.Join(reports, "; ")))
		}
	}
	return out
}
