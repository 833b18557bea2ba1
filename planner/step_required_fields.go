package planner

import "slices"

// payloadRequirement returns the name of a required field that the payload lacks, or "".
type payloadRequirement func(Payload) string

func requirePool(p Payload) string      { return nameIfMissing("pool", p.Pool == "") }
func requirePartition(p Payload) string { return nameIfMissing("partition", p.Partition == nil) }

func requireReplicas(p Payload) string { return nameIfMissing("replicas", p.Replicas == nil) }

func requireOneTarget(p Payload) string { return nameIfMissing("target", len(p.Targets) != 1) }

func requireTargets(p Payload) string         { return nameIfMissing("target", len(p.Targets) == 0) }
func requireDuration(p Payload) string        { return nameIfMissing("duration", p.Duration == "") }
func requireObjects(p Payload) string         { return nameIfMissing("object", len(p.Objects) == 0) }
func requireVolumesToDelete(p Payload) string { return nameIfMissing("disk", len(p.Discards) == 0) }
func requireRemovedClusters(p Payload) string {
	return nameIfMissing("cluster", len(p.RemovedClusters) == 0)
}

func requirePVCAndSize(p Payload) string {
	return nameIfMissing("claim", p.PVC == "" || p.Size == "")
}
func requireHook(p Payload) string { return nameIfMissing("hook", p.Hook == "") }
func requireFault(p Payload) string {
	return nameIfMissing("fault", !slices.Contains(Faults(), p.Fault))
}

func nameIfMissing(name string, missing bool) string {
	if missing {
		return name
	}
	return ""
}

func (s Step) missingPayloadField() string {
	for _, need := range s.Traits().requirements {
		if name := need(s.Payload); name != "" {
			return name
		}
	}
	return ""
}

func joinStepRequirements() []payloadRequirement {
	return []payloadRequirement{requirePool, requireReplicas, requireOneTarget}
}

func (p Payload) isReplacement() bool { return p.Replaces }
