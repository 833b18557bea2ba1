package simulator

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// admissionRule is a request that an admission policy denies, such as "delete" of "persistentvolumeclaims".
type admissionRule struct{ cluster, verb, resource string }

// admitRequest returns the API server's error if an admission policy or a ResourceQuota denies a request.
func (c *fakeCluster) admitRequest(verb, resource, name string) error {
	if c.sim.deniedRequests[admissionRule{c.name, verb, resource}] {
		return fmt.Errorf("%w: %s %q is forbidden: ValidatingAdmissionPolicy denied the request", rollout.ErrDenied, resource, name)
	}
	for _, v := range c.pvs {
		if verb == "create" && resource == "persistentvolumeclaims" && v.claimName == name && c.exceedsQuota(v.size) {
			return fmt.Errorf("%w: %s %q is forbidden: exceeded quota: storage", rollout.ErrDenied, resource, name)
		}
	}
	return nil
}

func resourceQuotas(c *fakeCluster) []regions.Quota {
	var out []regions.Quota
	if limit := c.admission.quota; limit > 0 {
		out = append(out, regions.Quota{Name: "storage", Resource: "requests.storage", Hard: limit, Used: c.admission.requestedBytes()})
	}
	if limit := c.sim.pvcCountLimits[c.name]; limit > 0 {
		used := int64(len(c.pvcs) + len(c.retainedPVCs))
		out = append(out, regions.Quota{Name: "storage", Resource: "persistentvolumeclaims", Hard: limit, Used: used})
	}
	return out
}

// exceedsQuota reports whether one more PVC of this size would exceed a ResourceQuota.
func (c *fakeCluster) exceedsQuota(size string) bool {
	for _, q := range resourceQuotas(c) {
		more := int64(1)
		if q.Resource == "requests.storage" {
			more = regions.QuantityBytes(size)
		}
		if q.Used+more > q.Hard {
			return true
		}
	}
	return false
}

// dryRunWrites reports which of the writes an admission policy denies.
func dryRunWrites(c *fakeCluster, writes []regions.PlannedWrite) regions.Precheck {
	result := regions.Precheck{Denied: map[regions.WriteKey]string{}, Quotas: resourceQuotas(c)}
	for _, write := range writes {
		if c.sim.deniedRequests[admissionRule{c.name, apiVerb(write.Action), strings.ToLower(write.Object.Kind) + "s"}] {
			result.Denied[write.WriteKey] = "ValidatingAdmissionPolicy denied the request"
		}
	}
	return result
}

func apiVerb(action regions.WriteAction) string {
	switch action {
	case regions.WriteDelete:
		return "delete"
	case regions.WriteCreate, regions.WriteRetainedPVC, regions.WriteReplacementPod:
		return "create"
	default:
		return "patch"
	}
}
