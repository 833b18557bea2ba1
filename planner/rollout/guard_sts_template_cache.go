package rollout

import (
	"reflect"
	"sync"

	"quorate.dev/quorate/regions"
)

// verifiedTemplates caches the pod templates that match the plan, by cluster/name. Most reads return the identical maps again, which need
// no second comparison.
type verifiedTemplates struct {
	mu        sync.Mutex
	templates map[string]map[string]any
}

func (j *verifiedTemplates) isVerified(key string, sts *regions.StatefulSetState) bool {
	newest := updateRevisionTemplate(sts)
	j.mu.Lock()
	defer j.mu.Unlock()
	return newest != nil && reflect.ValueOf(j.templates[key]).UnsafePointer() == reflect.ValueOf(newest).UnsafePointer()
}

func (j *verifiedTemplates) markVerified(key string, sts *regions.StatefulSetState) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.templates == nil {
		j.templates = map[string]map[string]any{}
	}
	j.templates[key] = updateRevisionTemplate(sts)
}

// updateRevisionTemplate returns the template as it was read, or nil if the controller has not observed the latest generation.
func updateRevisionTemplate(sts *regions.StatefulSetState) map[string]any {
	if sts.ObservedGeneration < sts.Generation {
		return nil
	}
	for _, r := range sts.Revisions {
		if r.Name == sts.UpdateRevision {
			return r.Template
		}
	}
	return nil
}
