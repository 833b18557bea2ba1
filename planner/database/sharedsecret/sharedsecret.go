// Package sharedsecret decides the values of a profile's generatedSecrets, which must be the same in every cluster. The package is pure.
package sharedsecret

import (
	"fmt"
	"maps"
	"slices"
)

// Copies has the data of the Secret in each cluster that was read. The data is empty if the Secret does not exist.
type Copies map[string]map[string]string

// Agreed returns, for each key that any cluster has, the value in a majority of those clusters. Its error contains no value.
func (c Copies) Agreed(keys []string) (map[string]string, error) {
	agreed := map[string]string{}
	for _, key := range keys {
		holders, counts := 0, map[string]int{}
		for _, data := range c {
			if data[key] != "" {
				holders++
				counts[data[key]]++
			}
		}
		for value, count := range counts {
			if 2*count > holders {
				agreed[key] = value
			}
		}
		if holders > 0 && agreed[key] == "" {
			return nil, fmt.Errorf("the clusters have different values for key %s, and none is in a majority", key)
		}
	}
	return agreed, nil
}

// Outdated returns the clusters that lack a key or have another value than the agreed one, sorted.
func (c Copies) Outdated(keys []string, agreed map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c)), func(cluster string) bool {
		return !slices.ContainsFunc(keys, func(key string) bool { return agreed[key] == "" || c[cluster][key] != agreed[key] })
	})
}
