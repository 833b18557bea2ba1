package discover

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

type storageClassChooser struct{ *proposalBuilder }

// needsPerClusterClasses reports whether the clusters have no common StorageClass, or a cluster has one with a lesser drawback than the
// best common one.
func (b storageClassChooser) needsPerClusterClasses() bool {
	if !b.profile.HasBuiltinManifests() || b.choices.Class != "" {
		return false
	}
	name := b.bestCommonClass()
	return slices.ContainsFunc(b.clusters, func(f ProposedCluster) bool {
		if name == "" {
			return len(f.usableClasses()) > 0
		}
		common, _ := findStorageClass(f, name)
		own := b.rankedClasses(f)
		return len(own) > 0 && b.penalty(f, own[0]) < b.penalty(f, common)
	})
}

func (b storageClassChooser) explainPerClusterClasses() string {
	if b.bestCommonClass() == "" {
		return "The clusters have no usable StorageClass in common, so each cluster sets its own below."
	}
	return "The StorageClasses common to all clusters are slow or unsuitable in some of them, so each cluster sets its own below."
}

// drawback returns a class's worst fault in a cluster, or "", and a weight that outweighs lesser faults in all other clusters.
func (b storageClassChooser) drawback(f ProposedCluster, c Class) (reason string, weight int) {
	n := len(b.clusters) + 1
	if doubt := f.driverDoubt(c); doubt != "" {
		return "may not work: " + doubt, n * n
	}
	if slow, _ := regions.ExplainSlowDisk(c.Disk, b.volumeBytes()); slow != "" {
		return "is slow: " + slow, n
	}
	smallest := b.volumeBytes()
	if len(b.profile.Sidecars) > 0 {
		smallest = 0
	}
	if regions.IsBelowMinSize(max(smallest, minSidecarVolume), c.MinSize) {
		return fmt.Sprintf("has a minimum size of %dGi", c.MinSize/gibibyte), 1
	}
	return "", 0
}

func (b storageClassChooser) penalty(f ProposedCluster, c Class) int {
	_, weight := b.drawback(f, c)
	return weight
}

// rankedClasses sorts a cluster's usable StorageClasses, best first: by drawback, then default, then WaitForFirstConsumer.
func (b storageClassChooser) rankedClasses(f ProposedCluster) []Class {
	rank := func(c Class) int {
		n := 2
		switch {
		case c.Default:
			n = 0
		case !c.Immediate:
			n = 1
		}
		return n + 3*b.penalty(f, c)
	}
	return slices.SortedFunc(slices.Values(f.usableClasses()), func(x, y Class) int {
		return cmp.Or(cmp.Compare(rank(x), rank(y)), strings.Compare(x.Name, y.Name))
	})
}

// volumeBytes returns 0 if the size is invalid.
func (b storageClassChooser) volumeBytes() int64 {
	size, err := resource.ParseQuantity(b.choices.Size)
	if err != nil {
		return 0
	}
	return size.Value()
}

func (b storageClassChooser) isSlow(c Class) bool {
	why, _ := regions.ExplainSlowDisk(c.Disk, b.volumeBytes())
	return why != ""
}

// slowClassHint explains why a class is slow and what to create instead, or returns "".
func (b storageClassChooser) slowClassHint(f ProposedCluster, c Class) string {
	why, faster := f.facts.Platform.ExplainSlowDisk(c.Disk, b.volumeBytes())
	if why == "" {
		return ""
	}
	return fmt.Sprintf("StorageClass %s is slow for a database: %s. Create a StorageClass with %s, and set it in the topology. Do this "+
		"before the first apply, because existing volumes keep their StorageClass.", c.Name, why, faster)
}

// chooseClusterClass returns a cluster's best StorageClass, or "" if it has none, and the explanation.
func (b storageClassChooser) chooseClusterClass(f ProposedCluster) (name string, why []string) {
	ranked := b.rankedClasses(f)
	if len(ranked) == 0 {
		return "", []string{"No usable StorageClass was found in this cluster: set storage: {className: …} here."}
	}
	best := ranked[0]
	text := fmt.Sprintf("StorageClass %s is this cluster's default", best.Name)
	switch at := slices.IndexFunc(f.facts.Classes, func(c Class) bool { return c.Default }); {
	case at < 0:
		text = fmt.Sprintf("This cluster has no default StorageClass, so %s was chosen", best.Name)
	case !best.Default:
		reason, _ := b.drawback(f, f.facts.Classes[at])
		text = fmt.Sprintf("StorageClass %s was chosen because the default StorageClass (%s) %s", best.Name,
			f.facts.Classes[at].Name, reason)
	}
	others := lists.Map(ranked[1:], func(c Class) string { return c.Name })
	if len(others) > 0 {
		text += "; also available: " + strings.Join(others, ", ")
	}
	return best.Name, []string{text + ".", b.slowClassHint(f, best)}
}

// chooseCommonClass returns a StorageClass that every cluster has, and the explanation.
func (b storageClassChooser) chooseCommonClass() (name string, why []string) {
	if chosen := b.choices.Class; chosen != "" {
		return chosen, b.explainSpecifiedClass(chosen)
	}
	if name = b.bestCommonClass(); name == "" {
		_, all := b.commonClasses()
		return "", []string{"No common StorageClass was found: create one with the same name in every cluster, then set it here. " +
			"Usable now: " + all + "."}
	}
	var defaults, immediate []string
	for _, f := range b.clusters {
		c, _ := findStorageClass(f, name)
		if c.Default {
			defaults = append(defaults, f.Cluster)
		}
		if c.Immediate {
			immediate = append(immediate, f.Cluster)
		}
	}
	every := "Every cluster"
	if slices.ContainsFunc(b.clusters, func(f ProposedCluster) bool { return !b.couldListClasses(f) }) {
		every = "Every cluster that could be checked"
	}
	text := fmt.Sprintf("%s has StorageClass %s (clusters where it is the default: %s).", every, name, cmp.Or(strings.Join(defaults,
		", "), "none"))
	common, _ := b.commonClasses()
	if others := slices.DeleteFunc(common, func(c string) bool { return c == name }); len(others) > 0 {
		text += " Also available in every cluster: " + strings.Join(others, ", ") + "."
	}
	why = []string{text, b.explainSkippedDefault(name), "The StorageClass is named here because a cluster's default StorageClass can " +
		"change."}
	if len(immediate) > 0 {
		why = append(why, fmt.Sprintf("In some clusters (%s), this StorageClass provisions volumes before pods are scheduled "+
			"(volumeBindingMode: Immediate), so the volume determines the pod's availability zone.", strings.Join(immediate, ", ")))
	}
	return name, append(why, capitalize(b.firstSlowClusterHint(name)))
}

func (b storageClassChooser) explainSpecifiedClass(name string) []string {
	var why []string
	for _, f := range b.clusters {
		if _, has := findStorageClass(f, name); !has && b.couldListClasses(f) {
			why = append(why, fmt.Sprintf("Cluster %s has no StorageClass %s: create it before the first apply.", f.Cluster, name))
		}
	}
	return append(why, "The StorageClass that you specified.", capitalize(b.firstSlowClusterHint(name)))
}

// explainSkippedDefault explains why a cluster's default class was not chosen, or returns "".
func (b storageClassChooser) explainSkippedDefault(chosen string) string {
	for _, f := range b.clusters {
		for _, c := range f.facts.Classes {
			if reason, _ := b.drawback(f, c); c.Default && c.Name != chosen && reason != "" {
				return fmt.Sprintf("The default StorageClass of cluster %s (%s) was not chosen because it %s.", f.Cluster, c.Name, reason)
			}
		}
	}
	return ""
}

// slowClassWarnings returns a hint for each chosen StorageClass that is slow.
func (b storageClassChooser) slowClassWarnings() []string {
	var out []string
	add := func(text string) {
		if text != "" {
			out = append(out, strings.TrimSuffix(text, "."))
		}
	}
	if !b.needsPerClusterClasses() {
		add(b.firstSlowClusterHint(cmp.Or(b.choices.Class, b.bestCommonClass())))
		return out
	}
	for _, f := range b.clusters {
		if ranked := b.rankedClasses(f); len(ranked) > 0 && b.isSlow(ranked[0]) {
			add("in cluster " + f.Cluster + ", " + b.slowClassHint(f, ranked[0]))
		}
	}
	return out
}

// firstSlowClusterHint returns the hint for the first cluster in which a class is slow, or "".
func (b storageClassChooser) firstSlowClusterHint(name string) string {
	for _, f := range b.clusters {
		if c, has := findStorageClass(f, name); has && b.isSlow(c) {
			return "in cluster " + f.Cluster + ", " + b.slowClassHint(f, c)
		}
	}
	return ""
}

func capitalize(text string) string {
	return strings.ToUpper(text[:min(1, len(text))]) + text[min(1, len(text)):]
}

// bestCommonClass prefers the class with the least drawbacks, then the default in the most clusters, then WaitForFirstConsumer in the
// most. It returns "" if no class is common.
func (b storageClassChooser) bestCommonClass() string {
	common, _ := b.commonClasses()
	if len(common) == 0 {
		return ""
	}
	score := func(name string) (penalty, defaults, waiting int) {
		for _, f := range b.clusters {
			c, has := findStorageClass(f, name)
			if has {
				penalty += b.penalty(f, c)
			}
			if has && c.Default {
				defaults++
			}
			if has && !c.Immediate {
				waiting++
			}
		}
		return penalty, defaults, waiting
	}
	return slices.MinFunc(common, func(x, y string) int {
		xs, xd, xw := score(x)
		ys, yd, yw := score(y)
		return cmp.Or(cmp.Compare(xs, ys), cmp.Compare(yd, xd), cmp.Compare(yw, xw))
	})
}

// commonClasses returns the usable classes that every readable cluster has, and a description of all usable classes.
func (b storageClassChooser) commonClasses() (common []string, all string) {
	clusterCount, checked := map[string]int{}, 0
	var texts []string
	for _, f := range b.clusters {
		if !b.couldListClasses(f) {
			continue
		}
		checked++
		var names []string
		for _, c := range f.usableClasses() {
			clusterCount[c.Name]++
			names = append(names, c.Name)
		}
		slices.Sort(names)
		texts = append(texts, f.Cluster+": "+cmp.Or(strings.Join(names, ", "), "none"))
	}
	for _, name := range slices.Sorted(maps.Keys(clusterCount)) {
		if clusterCount[name] == checked {
			common = append(common, name)
		}
	}
	return common, cmp.Or(strings.Join(texts, "; "), "unknown (no cluster could be checked)")
}

func (b storageClassChooser) couldListClasses(f ProposedCluster) bool {
	return !slices.Contains(f.facts.Forbidden, StorageClasses)
}

func findStorageClass(f ProposedCluster, name string) (Class, bool) {
	for _, c := range f.facts.Classes {
		if c.Name == name {
			return c, true
		}
	}
	return Class{}, false
}
