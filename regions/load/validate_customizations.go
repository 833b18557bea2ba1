package load

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"quorate.dev/quorate/regions"
)

// customizationValidator checks components and patches, without reading their files.
type customizationValidator struct{ validator }

func (c customizationValidator) validate() {
	c.validateComponentsAndPatches("spec", c.t.Spec.Components, c.t.Spec.Patches)
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, owner string) {
		c.validateComponentsAndPatches(owner, cl.Components, cl.Patches)
	})
}

func (c customizationValidator) validateComponentsAndPatches(owner string, components []string, patches []regions.Patch) {
	for i, dir := range components {
		at := indexPath(owner+".components", i)
		c.validateLocalPath(at, dir, codeInvalidComponent, "./components/spot")
		inAll := owner != "spec" && slices.Contains(c.t.Spec.Components, dir)
		if dir != "" && (inAll || slices.Contains(components[:i], dir)) {
			c.errorf(at, codeInvalidComponent, "remove one of the two", "component %q is already listed for this cluster",
				truncateForMessage(dir))
		}
	}
	for i, p := range patches {
		c.validatePatch(indexPath(owner+".patches", i), p)
	}
}

// validateLocalPath requires a relative path; anything else could differ between machines.
func (c customizationValidator) validateLocalPath(at, name, code, example string) {
	clean := path.Clean(name)
	if name == "" || clean == "." || path.Base(clean) == ".." || path.IsAbs(clean) || strings.ContainsAny(name, "\\\x00\n") ||
		strings.Contains(name, "://") {
		c.errorf(at, code, "use a path relative to the topology file, such as "+example,
			"%q is not a relative path in the topology's Git work tree", truncateForMessage(name))
	}
}

func (c customizationValidator) validatePatch(at string, p regions.Patch) {
	if c.hasUndecodableUnder(at) {
		return
	}
	switch {
	case p.Patch != "" && p.Path != "":
		c.errorf(at+".path", codeInvalidPatch, "remove one of the two", "the entry sets both \"patch\" (inline) and \"path\" (a file); "+
			"only one of these fields is allowed")
	case p.Path != "" || c.isSet(at+".path"):
		c.validateLocalPath(at+".path", p.Path, codeInvalidPatch, "./patches/spot.yaml")
	case strings.TrimSpace(p.Patch) == "":
		c.errorf(at, codeInvalidPatch, "for an inline patch, write `patch: |-` with the patch below it. For a patch file, set \"path\"",
			"the patch entry has neither a \"patch\" nor a \"path\" field")
	default:
		if problem, hint := ValidatePatch(p, p.Patch); problem != "" {
			c.errorf(at+".patch", codeInvalidPatch, hint, "%s", problem)
		} else if p.HasRedactedValues() {
			c.errorf(at+".patch", codeInvalidPatch, "replace the placeholder with the real value, or remove the patch",
				"%q is a placeholder for a Secret value that was redacted when the topology was recorded", regions.RedactedValue)
		}
	}
	if p.Target != nil {
		c.validatePatchTarget(at+".target", *p.Target)
	}
}

// validatePatchTarget applies kustomize's rules for targets.
func (c customizationValidator) validatePatchTarget(at string, target regions.PatchTarget) {
	if target == (regions.PatchTarget{}) {
		c.errorf(at, codeInvalidPatch, "set at least the kind, such as target: {kind: StatefulSet}",
			"the target is empty, so the patch would apply to every object")
	}
	for _, f := range []struct{ name, value string }{
		{"group", target.Group}, {"version", target.Version}, {"kind", target.Kind}, {"name", target.Name}, {"namespace", target.Namespace},
	} {
		if _, err := regexp.Compile(f.value); err != nil {
			c.errorf(at+"."+f.name, codeInvalidPatch, "use the full name, or a regular expression that matches it",
				"%q is not a valid regular expression: %v", truncateForMessage(f.value), err)
		}
	}
	for _, f := range []struct{ name, value string }{
		{"labelSelector", target.LabelSelector}, {"annotationSelector", target.AnnotationSelector},
	} {
		if _, err := labels.Parse(f.value); err != nil {
			c.errorf(at+"."+f.name, codeInvalidPatch, "use the syntax of kubectl get -l, such as app.kubernetes.io/component=database",
				"%q is not a valid selector: %v", truncateForMessage(f.value), err)
		}
	}
}
