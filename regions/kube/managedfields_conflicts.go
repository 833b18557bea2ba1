package kube

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/regions"
)

// parseFieldConflicts returns the sorted field conflicts of a rejected server-side apply. It returns nil for any other 409, such as a stale
// resourceVersion.
func parseFieldConflicts(err error) []regions.FieldConflict {
	var status apierrors.APIStatus
	if !errors.As(err, &status) || status.Status().Details == nil {
		return nil
	}
	var conflicts []regions.FieldConflict
	for _, cause := range status.Status().Details.Causes {
		if cause.Type == metav1.CauseTypeFieldManagerConflict {
			conflicts = append(conflicts, regions.FieldConflict{Manager: parseConflictManager(cause.Message), Field: cause.Field})
		}
	}
	sortConflictsByManager(conflicts)
	return slices.Compact(conflicts)
}

func sortConflictsByManager(conflicts []regions.FieldConflict) {
	slices.SortFunc(conflicts, func(a, b regions.FieldConflict) int {
		return cmp.Or(cmp.Compare(a.Manager, b.Manager), cmp.Compare(a.Field, b.Field))
	})
}

// withWriteTimes adds to each conflict the time at which its manager wrote the field.
func withWriteTimes(conflicts []regions.FieldConflict, live *unstructured.Unstructured) []regions.FieldConflict {
	out := slices.Clone(conflicts)
	for i, conflict := range out {
		if live == nil {
			break
		}
		if path, found := findOwnedFieldPath(live.GetManagedFields(), conflict.Manager, conflict.Field); found {
			out[i].Time = fieldWriteTime(live.GetManagedFields(), path, conflict.Manager)
		}
	}
	return out
}

// parseConflictManager parses `conflict with "kubectl" using apps/v1 at …` (apimachinery, managedfields/internal/conflict.go). It returns a
// message in any other format unchanged.
func parseConflictManager(message string) string {
	rest, ok := strings.CutPrefix(message, "conflict with ")
	if !ok {
		return message
	}
	quoted, err := strconv.QuotedPrefix(rest)
	if err != nil {
		return message
	}
	manager, err := strconv.Unquote(quoted)
	if err != nil {
		return message
	}
	return manager
}

// splitValueAndOwnershipConflicts separates conflicts over a value from conflicts over ownership only. The API server detects conflicts
// before defaulting, so an atomic field written without its defaults conflicts even if its value would not change; forced, the result of
// a forced dry run, reveals these. A field that quorate co-owns with a one-time writer is also an ownership conflict. A field that cannot
// be found counts as a value conflict.
func splitValueAndOwnershipConflicts(
	conflicts []regions.FieldConflict, live, forced *unstructured.Unstructured,
) (valueConflicts []regions.FieldConflict, shared []string) {
	for _, conflict := range conflicts {
		managed := live.GetManagedFields()
		path, found := findOwnedFieldPath(managed, conflict.Manager, conflict.Field)
		if found && (isEqualAtPath(path, live.Object, forced.Object) || isCoOwnedWithOneOffManager(managed, conflict.Manager, path)) {
			shared = append(shared, conflict.Manager)
		} else {
			valueConflicts = append(valueConflicts, conflict)
		}
	}
	slices.Sort(shared)
	return valueConflicts, slices.Compact(shared)
}

// classifyConflict converts a 409 to a Conflict or, for a failed precondition, to an ObjectChangedError.
func (c *connection) classifyConflict(ref regions.ObjectRef, err error) error {
	var unreachable *Unreachable
	switch {
	case err == nil || errors.As(err, &unreachable) || !apierrors.IsConflict(err):
		return err
	case len(parseFieldConflicts(err)) > 0:
		return &FieldConflictError{Cluster: c.name, Object: ref, Fields: parseFieldConflicts(err), Err: err}
	default:
		return &ObjectChangedError{Cluster: c.name, Object: ref, Err: err}
	}
}
