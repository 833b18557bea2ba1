package manifest

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// Workload is a StatefulSet together with the ConfigMaps and Secrets that its pods read.
type Workload struct {
	topology    *regions.Topology
	cluster     regions.Cluster
	profile     profiles.Profile
	statefulSet map[string]any
	objects     []map[string]any
	pods        startup.PodTemplate
	// database is the database container, with imported variables inlined by resolveEnv. Its name is empty if it was not found.
	database corev1.Container
	// missingEnv is true if that container imports variables from an object that is not in objects.
	missingEnv bool
	command    commandLine
}

// NewWorkload parses a StatefulSet. objects are the other known objects in its namespace.
func NewWorkload(t *regions.Topology, c regions.Cluster, sts map[string]any, objects []map[string]any) *Workload {
	w := &Workload{topology: t, cluster: c, statefulSet: sts, objects: objects}
	w.profile = t.ProfileFacts()
	// A template with a value of the wrong type fails the build. Here it has no containers, and so no findings.
	w.pods, _ = startup.ParsePodTemplate(nestedMap(sts, "spec", "template"), "", c.Namespace, c.DNSDomain())
	if container, found := w.findDatabaseContainer(); found {
		w.database, w.missingEnv = w.resolveEnv(container)
		w.command = w.parseCommandLine()
	}
	return w
}

// WithTopology returns the same StatefulSet, to be checked against another topology.
func (w *Workload) WithTopology(t *regions.Topology, c regions.Cluster) *Workload {
	return NewWorkload(t, c, w.statefulSet, w.objects)
}

// findDatabaseContainer returns the container that the topology or the profile names, or else the one that starts a known database.
func (w *Workload) findDatabaseContainer() (corev1.Container, bool) {
	containers := w.pods.Spec.Containers
	if c, found := findContainer(containers, cmp.Or(w.topology.Spec.Container, w.profile.Container)); found {
		return c, true
	}
	if len(containers) == 1 {
		return containers[0], true
	}
	start, _ := w.pods.FindInvocation()
	return findContainer(containers, start.Container)
}

func findContainer(containers []corev1.Container, name string) (corev1.Container, bool) {
	if at := slices.IndexFunc(containers, func(c corev1.Container) bool { return c.Name == name }); at >= 0 {
		return containers[at], true
	}
	return corev1.Container{}, false
}

func (w *Workload) allContainers() []corev1.Container {
	return slices.Concat(w.pods.Spec.InitContainers, w.pods.Spec.Containers)
}

// Findings runs all checks on the StatefulSet except CheckSchema.
func (w *Workload) Findings() []Finding {
	if len(w.pods.Spec.Containers) == 0 {
		return nil
	}
	return slices.Concat(w.CheckDataOnPVC(), w.CheckDestructiveFlags(), w.checkUnsafeFlags(), w.checkConflictingSettings(),
		w.checkArguments(), w.checkFlagsForVersion(), w.checkScripts(), w.checkForbiddenWithHostNetwork(),
		w.checkStorageOverrides(), w.checkFractionalSizes(), w.checkPlacement(), w.checkUndefinedVariables(), w.checkDataMounts())
}

func (w *Workload) newFinding(code, subject, hint, format string, args ...any) Finding {
	return Finding{
		Code: code, Kind: "StatefulSet", Name: objectName(w.statefulSet), Subject: subject,
		Message: texts.SafeLine(fmt.Sprintf(format, args...)), Hint: texts.SafeLine(hint),
	}
}

// usesCustomBase reports whether the manifests are the user's rather than the profile's.
func (w *Workload) usesCustomBase() bool { return w.topology.Spec.Base != "" }

// checkStorageOverrides reports a volume claim template whose size or class differs from spec.storage, which then has no effect.
func (w *Workload) checkStorageOverrides() []Finding {
	name, want := w.profile.CommandLine.Checks.DataVolume, w.topology.StorageOf(w.cluster)
	volumes := regions.VolumeTemplatesOf(w.statefulSet)
	at := slices.IndexFunc(volumes, func(v regions.VolumeTemplate) bool { return v.Name == name })
	if w.usesCustomBase() || at < 0 {
		return nil
	}
	override := func(field, built, wanted string) Finding {
		hint := fmt.Sprintf("set storage.%s in the topology instead (under spec, or for one cluster). To change other fields of the "+
			"volume claim template, use a JSON patch on /spec/volumeClaimTemplates/0/. A strategic merge patch would replace the whole "+
			"list", field)
		return w.newFinding(load.CodeStorageOverridden, field, hint, "volume claim template \"%s\" has %s, which overrides the "+
			"topology's setting `storage.%s: %s`", name, built, field, wanted)
	}
	var out []Finding
	if size := volumes[at].Size; regions.QuantityBytes(size) != regions.QuantityBytes(want.Size) {
		out = append(out, override("size", "size "+cmp.Or(size, "(unset)"), want.Size))
	}
	if class := volumes[at].Class; class != want.ClassName {
		out = append(out, override("className", "StorageClass "+cmp.Or(class, "(cluster default)"), want.ClassName))
	}
	return out
}

// checkFractionalSizes reports sizes that are not a whole number of bytes. The topology's own sizes are left to load.Parse.
func (w *Workload) checkFractionalSizes() []Finding {
	var out []Finding
	for _, v := range regions.VolumeTemplatesOf(w.statefulSet) {
		problem, hint := regions.ExplainFractionalSize(v.Size)
		if problem != "" && !regions.SameQuantity(v.Size, w.topology.StorageOf(w.cluster).Size) {
			out = append(out, w.newFinding(load.CodeFractionalSize, v.Name+" "+v.Size, hint, "claim template %s: %s", v.Name, problem))
		}
	}
	return out
}
