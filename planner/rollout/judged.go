package rollout

import (
	"reflect"
	"sync"

	"quorate.dev/quorate/regions"
)

// judged caches the pod templates that match the plan, by cluster/name. Most reads return the identical maps again, which need no second
// comparison.
type judged struct {
	mu        sync.Mutex
	templates map[string]map[string]any
}

func (j *judged) known(key string, set *regions.StatefulSetState) bool {
	newest := newestOf(set)
	j.mu.Lock()
	defer j.mu.Unlock()
	return newest != nil && reflect.ValueOf(j.templates[key]).UnsafePointer() == reflect.ValueOf(newest).UnsafePointer()
}

func (j *judged) keep(key string, set *regions.StatefulSetState) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.templates == nil {
		j.templates = map[string]map[string]any{}
	}
	j.templates[key] = newestOf(set)
}

// newestOf returns the template as it was read, or nil if the controller has not observed the latest generation.
func newestOf(set *regions.StatefulSetState) map[string]any {
	if set.ObservedGeneration < set.Generation {
		return nil
	}
	for _, r := range set.Revisions {
		if r.Name == set.UpdateRevision {
			return r.Template
		}
	}
	return nil
}
