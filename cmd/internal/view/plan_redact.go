package view

import (
	"reflect"
	"slices"

	"quorate.dev/quorate/internal/redact"
	"quorate.dev/quorate/planner"
)

// WithoutURLPasswords returns a plan for JSON output or a report, in which the changed fields of objects show no password of a URL. A saved
// plan keeps them, to detect drift.
func WithoutURLPasswords(p *planner.Plan) *planner.Plan {
	if p == nil {
		return p
	}
	out := *p
	out.Objects = slices.Clone(p.Objects)
	for i, o := range out.Objects {
		out.Objects[i].Fields = slices.Clone(o.Fields)
		for j := range o.Fields {
			f := &out.Objects[i].Fields[j]
			f.Before, f.After = redact.Value(f.Before), redact.Value(f.After)
		}
	}
	if reflect.DeepEqual(out.Objects, p.Objects) {
		return p
	}
	return &out
}
