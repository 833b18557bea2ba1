package discover

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"quorate.dev/quorate/regions"
)

type classes struct{ *builder }

// differentClasses reports whether the clusters have no common StorageClass, or the best common one is slow in a cluster that has a
// faster one.
func (b classes) differentClasses() bool {
	if b.choices.Profile == "generic" || b.choices.Class != "" {
		return false
	}
	name := b.bestCommonClass()
	return slices.ContainsFunc(b.found, func(f Found) bool {
		if name == "" {
			return len(f.facts.Classes) > 0
		}
		common, _ := classOf(f, name)
		own := b.ranked(f)
		return b.slow(common) && len(own) > 0 && !b.slow(own[0])
	})
}

func (b classes) differentWhy() string {
	if b.bestCommonClass() == "" {
		return "The clusters have no StorageClass in common, so each cluster sets its own below."
	}
	return "The StorageClasses common to all clusters are slow in some of them, so each cluster sets its own below."
}

// ranked sorts a cluster's StorageClasses, best first: fast, then default, then WaitForFirstConsumer.
func (b classes) ranked(f Found) []Class {
	rank := func(c Class) int {
		n := 2
		switch {
		case c.Default:
			n = 0
		case !c.Immediate:
			n = 1
		}
		if b.slow(c) {
			n += 3
		}
		return n
	}
	return slices.SortedFunc(slices.Values(f.facts.Classes), func(x, y Class) int {
		return cmp.Or(cmp.Compare(rank(x), rank(y)), strings.Compare(x.Name, y.Name))
	})
}

// size returns 0 if the size is invalid.
func (b classes) size() int64 {
	size, err := resource.ParseQuantity(b.choices.Size)
	if err != nil {
		return 0
	}
	return size.Value()
}

func (b classes) slow(c Class) bool {
	why, _ := regions.SlowDisk(c.Disk, b.size())
	return why != ""
}

// faster explains why a class is slow and what to create instead, or returns "".
func (b classes) faster(c Class) string {
	why, faster := regions.SlowDisk(c.Disk, b.size())
	if why == "" {
		return ""
	}
	return fmt.Sprintf("StorageClass %s is slow for a database: %s. Create a StorageClass with %s, and set it in the topology. Do this "+
		"before the first apply, because existing volumes keep their StorageClass.", c.Name, why, faster)
}

// ownClass returns a cluster's best StorageClass, or "" if it has none, and the explanation.
func (b classes) ownClass(f Found) (name string, why []string) {
	ranked := b.ranked(f)
	if len(ranked) == 0 {
		return "", []string{"No StorageClass was found in this cluster: set storage: {className: …} here."}
	}
	best := ranked[0]
	text := fmt.Sprintf("StorageClass %s is this cluster's default", best.Name)
	at := slices.IndexFunc(ranked, func(c Class) bool { return c.Default })
	switch {
	case at < 0:
		text = fmt.Sprintf("This cluster has no default StorageClass, so %s was chosen", best.Name)
	case at > 0:
		slow, _ := regions.SlowDisk(ranked[at].Disk, b.size())
		text = fmt.Sprintf("StorageClass %s was chosen because the default StorageClass (%s) is slow: %s", best.Name, ranked[at].Name, slow)
	}
	var others []string
	for _, c := range ranked[1:] {
		others = append(others, c.Name)
	}
	if len(others) > 0 {
		text += "; also available: " + strings.Join(others, ", ")
	}
	return best.Name, []string{text + ".", b.faster(best)}
}

// class returns a StorageClass that every cluster has, and the explanation.
func (b classes) class() (name string, why []string) {
	if chosen := b.choices.Class; chosen != "" {
		return chosen, b.chosenClass(chosen)
	}
	if name = b.bestCommonClass(); name == "" {
		_, all := b.commonClasses()
		return "", []string{"No common StorageClass was found: create one with the same name in every cluster, then set it here. " +
			"Available: " + all + "."}
	}
	var defaults, immediate []string
	for _, f := range b.found {
		c, _ := classOf(f, name)
		if c.Default {
			defaults = append(defaults, f.Cluster)
		}
		if c.Immediate {
			immediate = append(immediate, f.Cluster)
		}
	}
	every := "Every cluster"
	if slices.ContainsFunc(b.found, func(f Found) bool { return !b.classesKnown(f) }) {
		every = "Every cluster that could be checked"
	}
	text := fmt.Sprintf("%s has StorageClass %s (clusters where it is the default: %s).", every, name, cmp.Or(strings.Join(defaults,
		", "), "none"))
	common, _ := b.commonClasses()
	if others := slices.DeleteFunc(common, func(c string) bool { return c == name }); len(others) > 0 {
		text += " Also available in every cluster: " + strings.Join(others, ", ") + "."
	}
	why = []string{text, b.passedOver(name), "The StorageClass is named here because a cluster's default StorageClass can change."}
	if len(immediate) > 0 {
		why = append(why, fmt.Sprintf("In some clusters (%s), this StorageClass provisions volumes before pods are scheduled "+
			"(volumeBindingMode: Immediate), so the volume determines the pod's availability zone.", strings.Join(immediate, ", ")))
	}
	return name, append(why, sentence(b.slowIn(name)))
}

func (b classes) chosenClass(name string) []string {
	var why []string
	for _, f := range b.found {
		if _, has := classOf(f, name); !has && b.classesKnown(f) {
			why = append(why, fmt.Sprintf("Cluster %s has no StorageClass %s: create it before the first apply.", f.Cluster, name))
		}
	}
	return append(why, "The StorageClass that you specified.", sentence(b.slowIn(name)))
}

// passedOver explains why a cluster's slow default class was not chosen, or returns "".
func (b classes) passedOver(chosen string) string {
	for _, f := range b.found {
		for _, c := range f.facts.Classes {
			if slow, _ := regions.SlowDisk(c.Disk, b.size()); c.Default && c.Name != chosen && slow != "" {
				return fmt.Sprintf("The default StorageClass of cluster %s (%s) was not chosen because it is slow: %s.", f.Cluster,
					c.Name, slow)
			}
		}
	}
	return ""
}

// slowChoices returns a hint for each chosen StorageClass that is slow.
func (b classes) slowChoices() []string {
	if b.choices.Profile == "generic" {
		return nil
	}
	var out []string
	add := func(text string) {
		if text != "" {
			out = append(out, strings.TrimSuffix(text, "."))
		}
	}
	if !b.differentClasses() {
		add(b.slowIn(cmp.Or(b.choices.Class, b.bestCommonClass())))
		return out
	}
	for _, f := range b.found {
		if ranked := b.ranked(f); len(ranked) > 0 && b.slow(ranked[0]) {
			add("in cluster " + f.Cluster + ", " + b.faster(ranked[0]))
		}
	}
	return out
}

// slowIn returns the hint for the first cluster in which a class is slow, or "".
func (b classes) slowIn(name string) string {
	for _, f := range b.found {
		if c, has := classOf(f, name); has && b.slow(c) {
			return "in cluster " + f.Cluster + ", " + b.faster(c)
		}
	}
	return ""
}

func sentence(text string) string {
	return strings.ToUpper(text[:min(1, len(text))]) + text[min(1, len(text)):]
}

// bestCommonClass prefers the class that is slow in the fewest clusters, then the default in the most, then WaitForFirstConsumer in the
// most. It returns "" if no class is common.
func (b classes) bestCommonClass() string {
	common, _ := b.commonClasses()
	if len(common) == 0 {
		return ""
	}
	score := func(name string) (slow, defaults, waiting int) {
		for _, f := range b.found {
			c, has := classOf(f, name)
			if has && b.slow(c) {
				slow++
			}
			if has && c.Default {
				defaults++
			}
			if has && !c.Immediate {
				waiting++
			}
		}
		return slow, defaults, waiting
	}
	return slices.MinFunc(common, func(x, y string) int {
		xs, xd, xw := score(x)
		ys, yd, yw := score(y)
		return cmp.Or(cmp.Compare(xs, ys), cmp.Compare(yd, xd), cmp.Compare(yw, xw))
	})
}

// commonClasses returns the classes that every readable cluster has, and a description of all classes.
func (b classes) commonClasses() (common []string, all string) {
	holders, asked := map[string]int{}, 0
	var texts []string
	for _, f := range b.found {
		if !b.classesKnown(f) {
			continue
		}
		asked++
		var names []string
		for _, c := range f.facts.Classes {
			holders[c.Name]++
			names = append(names, c.Name)
		}
		slices.Sort(names)
		texts = append(texts, f.Cluster+": "+cmp.Or(strings.Join(names, ", "), "none"))
	}
	for _, name := range slices.Sorted(maps.Keys(holders)) {
		if holders[name] == asked {
			common = append(common, name)
		}
	}
	return common, cmp.Or(strings.Join(texts, "; "), "unknown (no cluster could be checked)")
}

func (b classes) classesKnown(f Found) bool {
	return !slices.Contains(f.facts.NotLooked, StorageClasses)
}

func classOf(f Found, name string) (Class, bool) {
	for _, c := range f.facts.Classes {
		if c.Name == name {
			return c, true
		}
	}
	return Class{}, false
}
