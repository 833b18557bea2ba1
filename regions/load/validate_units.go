package load

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"quorate.dev/quorate/regions"
)

// implausibleCPUCount is more than the largest machines have.
const implausibleCPUCount = 2000

// ExplainWrongUnit describes a quantity that is valid but implausible, such as 512m of memory, and suggests a correction. Both results
// are empty for any other value.
func ExplainWrongUnit(name, value string) (problem, hint string) {
	q, err := resource.ParseQuantity(value)
	if err != nil || q.Sign() <= 0 {
		return "", ""
	}
	switch name {
	case "cpu":
		if q.CmpInt64(implausibleCPUCount) >= 0 {
			return fmt.Sprintf("cpu %s means %d CPU cores", value, q.Value()),
				"use " + strings.TrimRight(value, "kMGT") + "m, where m means millicores"
		}
	case "memory", "storage", "ephemeral-storage", "dataQuota":
		number := strings.TrimRight(value, "numkKi")
		switch {
		case q.CmpInt64(1) < 0:
			return fmt.Sprintf("%s %s is less than one byte, because the suffix m means thousandths", name, value), "use " + number + "Mi"
		case q.CmpInt64(regions.MinPlausibleBytes) < 0:
			return fmt.Sprintf("%s %s is only %d bytes", name, value, q.Value()),
				fmt.Sprintf("add a unit, such as %sMi or %sGi", number, number)
		}
	}
	return "", ""
}

func (c workloadValidator) validateUnits() {
	c.validateUnitsAt("spec", "spec.resources", c.t.Spec.Storage, c.t.Spec.Resources)
	c.validateUnitsAt("spec", "spec.readReplicaResources", regions.Storage{}, c.t.Spec.ReadReplicaResources)
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, path string) {
		c.validateUnitsAt(path, path+".resources", cl.Storage, cl.Resources)
	})
}

func (c workloadValidator) validateUnitsAt(owner, resources string, storage regions.Storage, r regions.Resources) {
	check := func(path, name, value string) {
		if problem, hint := ExplainWrongUnit(name, value); problem != "" {
			c.errorf(path, codeInvalidQuantity, hint, "%s", problem)
		}
	}
	check(owner+".storage.size", "storage", storage.Size)
	c.warnFractionalSize(owner+".storage.size", storage.Size)
	for _, list := range []struct {
		path   string
		values map[string]string
	}{{resources + ".limits", r.Limits}, {resources + ".requests", r.Requests}} {
		for _, name := range slices.Sorted(maps.Keys(list.values)) {
			check(fieldPath(list.path, name), name, list.values[name])
		}
	}
}

// warnFractionalSize only warns, because a deployment may already use such a size. Plans refuse to introduce one.
func (c workloadValidator) warnFractionalSize(path, size string) {
	if problem, hint := regions.ExplainFractionalSize(size); problem != "" {
		c.warnf(path, CodeFractionalSize, hint, "%s", problem)
	}
}
