package report

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
)

// operationTitle names what the command did or planned, as a capitalised noun phrase: "Update from v1 to v2".
func operationTitle(r Report) string {
	name, known := map[string]string{
		"adopt": "Adoption", "certs renew": "Certificate renewal", "certs rotate": "Certificate rotation", "destroy": "Uninstallation",
		"drill run": "Drill", "evacuate": "Region evacuation", "finalize": "Upgrade finalization", "release": "Partition release",
		"replace": "Replica replacement", "restart": "Restart", "restore": "Region restore", "rollback": "Rollback",
		"volumes delete": "Deletion of retained volumes",
	}[strings.TrimPrefix(r.Command, "quorate ")]
	changes := findImageChanges(r)
	if !known {
		name = operationTitleFromSteps(r, len(changes) > 0)
	}
	if len(changes) == 1 {
		return name + " " + changes[0].describeVersions()
	}
	return name
}

// operationTitleFromSteps names the operation by its steps, for commands such as apply that can do many things.
func operationTitleFromSteps(r Report, newImage bool) string {
	var steps []planner.Step
	var added, removed bool
	for _, p := range r.Parts {
		steps = append(steps, p.Plan.Steps...)
		added, removed = added || p.Plan.Summary.Added > 0, removed || p.Plan.Summary.Removed > 0
	}
	has := func(kind planner.Kind) bool {
		return slices.ContainsFunc(steps, func(s planner.Step) bool { return s.Kind == kind })
	}
	switch {
	case len(steps) == 0:
		return "Command"
	case !r.Parts[0].Plan.Goal.Applies && added:
		return "Installation"
	}
	var names []string
	for _, o := range []struct {
		name    string
		applies bool
	}{
		{"scale-up", added},
		{"scale-down", removed},
		{"volume expansion", has(planner.KindExpandPVC) || has(planner.KindRemount)},
		{"update", newImage || slices.ContainsFunc(steps, updatesReplica)}, // last, because the versions follow it
	} {
		if o.applies {
			names = append(names, o.name)
		}
	}
	if len(names) == 0 {
		return "Configuration change"
	}
	name := strings.Join(names, " and ")
	return strings.ToUpper(name[:1]) + name[1:]
}

func updatesReplica(s planner.Step) bool { return s.Traits().UsesLatestTemplate && s.Disruptive() }

type imageChange struct{ before, after string }

// findImageChanges returns the distinct image changes in the StatefulSets of all plans.
func findImageChanges(r Report) []imageChange {
	var out []imageChange
	for _, p := range r.Parts {
		for _, o := range p.Plan.Objects {
			for _, f := range o.Fields {
				before, _ := f.Before.(string)
				after, _ := f.After.(string)
				isImage := o.Object.Kind == "StatefulSet" && strings.HasSuffix(f.Path, ".image") && before != "" && after != ""
				if change := (imageChange{before, after}); isImage && !slices.Contains(out, change) {
					out = append(out, change)
				}
			}
		}
	}
	return out
}

// describeVersions describes the change by its tags, or by the full image names if the tags do not tell them apart.
func (c imageChange) describeVersions() string {
	if before, after := profiles.ParseImage(c.before).Tag, profiles.ParseImage(c.after).Tag; before != "" && after != "" &&
		before != after {
		return "from " + before + " to " + after
	}
	return "from " + c.before + " to " + c.after
}
