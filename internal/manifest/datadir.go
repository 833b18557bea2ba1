package manifest

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize/profiles"
	"quorate.dev/quorate/regions"
)

// SkipDataChecksFlag overrides the findings of CheckDataOnPVC and DescribeDataMoves.
const SkipDataChecksFlag = "--skip-data-volume-checks"

// inMemory is the placeholder path of an in-memory store.
const inMemory = "(memory)"

// directories holds the paths configured by one setting of the database.
type directories struct {
	profiles.Directory
	paths []string // absolute, if resolved
	// resolved is false if there may be other paths, or if a path is only known at run time.
	resolved bool
	// isDefault is true if no known setting specifies a path.
	isDefault bool
}

// dataDirectories returns an entry for every directory that the topology's profile declares.
func (w *Workload) dataDirectories() []directories {
	var out []directories
	for _, rule := range w.profile.Running.Checks.Directories {
		d := directories{Directory: rule, paths: w.command.pathsOf(rule), resolved: true}
		if len(d.paths) == 0 {
			d.resolved = w.command.complete
			if d.isDefault = true; w.command.recognised && rule.Default != "" {
				d.paths = []string{w.command.withFlagValues(rule.Default)}
			}
		}
		for i, p := range d.paths {
			if workingDir := w.workingDir(); p != inMemory && !path.IsAbs(p) && !strings.HasPrefix(p, "$") {
				p = path.Join(workingDir, p)
			}
			d.paths[i] = path.Clean(p)
			d.resolved = d.resolved && isResolved(p)
		}
		out = append(out, d)
	}
	return out
}

func isResolved(dir string) bool {
	return dir == inMemory || path.IsAbs(dir) && !strings.Contains(dir, "$")
}

var flagReference = regexp.MustCompile(`\{(--[-\w]+)=([^}]*)\}`)

// withFlagValues replaces each {--flag=default} by the flag's value.
func (l commandLine) withFlagValues(text string) string {
	return flagReference.ReplaceAllStringFunc(text, func(reference string) string {
		match := flagReference.FindStringSubmatch(reference)
		return cmp.Or(l.last(match[1]).value, match[2])
	})
}

var changesDirectory = regexp.MustCompile(`(?:^|[\s;&(])cd\s+"?([^\s;&|)"]*)`)

// workingDir returns the directory in which the database starts, or "" if it is unknown.
func (w *Workload) workingDir() string {
	dir := cmp.Or(w.database.WorkingDir, w.profile.Running.Checks.WorkingDir)
	for _, match := range changesDirectory.FindAllStringSubmatch(w.command.script, -1) {
		if path.IsAbs(match[1]) || strings.HasPrefix(match[1], "$") {
			dir = ""
		}
		dir = path.Join(dir, match[1])
	}
	return dir
}

// pathsOf returns the unresolved paths that flags or variables specify for a directory.
func (l commandLine) pathsOf(rule profiles.Directory) []string {
	var paths []string
	for _, call := range l.calls {
		var settings []setting
		for _, flag := range rule.Flags {
			settings = append(settings, l.settingsIn(call, flag)...)
		}
		if len(settings) == 0 {
			settings = l.variable(rule.Variable)
		}
		if !rule.Additive && len(settings) > 1 {
			settings = settings[len(settings)-1:]
		}
		for _, s := range settings {
			paths = append(paths, pathsInValue(rule, s.value)...)
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

func pathsInValue(rule profiles.Directory, value string) []string {
	switch {
	case value == "":
		return nil
	case rule.InMemory != "" && regexp.MustCompile(rule.InMemory).MatchString(value):
		return []string{inMemory}
	case rule.Path == "":
		return []string{value}
	}
	var paths []string
	for _, match := range regexp.MustCompile(rule.Path).FindAllStringSubmatch(value, -1) {
		paths = append(paths, strings.Join(match[1:], ""))
	}
	return paths
}

// locations returns the storage behind a directory, and behind each of its subdirectories that another mount could cover.
func (w *Workload) locations(d directories, dir string) []location {
	if dir == inMemory {
		return []location{{volume: "memory"}}
	}
	out := []location{w.locate(w.database, dir)}
	for _, sub := range d.Contains {
		out = append(out, w.locate(w.database, path.Join(dir, sub)))
	}
	return out
}

// DataNotOnPVC reports database directories that are not on a PVC. It reports nothing if the profile declares no directories.
func (w *Workload) DataNotOnPVC() []Finding {
	hint := "mount a PVC at that path or at a parent directory. In a JSON patch, append to \"volumeMounts/-\", because adding " +
		"\"volumeMounts\" replaces the whole list"
	var out []Finding
	for _, d := range w.dataDirectories() {
		for _, dir := range slices.DeleteFunc(slices.Clone(d.paths), func(dir string) bool { return !isResolved(dir) }) {
			all := w.locations(d, dir)
			at := slices.IndexFunc(all, func(l location) bool { return !l.onPVC })
			mount, _, _ := w.mountOf(w.database, dir)
			switch {
			case dir == inMemory:
				out = append(out, w.finding(regions.CodeDataNotOnPVC, d.Name+" "+dir, "set it to a path on a PVC",
					"a %s (%s) is in memory, so a restart loses its data", d.Name, d.Flags[0]))
			case at < 0 && mount.ReadOnly:
				out = append(out, w.finding(regions.CodeDataNotOnPVC, d.Name+" "+dir, "remove \"readOnly\" from the volume mount",
					"the %s %s of container %s is mounted read-only", d.Name, dir, w.database.Name))
			case at >= 0:
				shown := path.Join(dir, slices.Concat([]string{""}, d.Contains)[at])
				out = append(out, w.finding(regions.CodeDataNotOnPVC, d.Name+" "+dir, hint,
					"the %s %s of container %s is not on a PVC, but on %s", d.Name, shown, w.database.Name, all[at].volume))
			}
		}
		mountsPVC := slices.ContainsFunc(w.pvcMounts(), func(m pvcMount) bool { return m.container == w.database.Name })
		if d.Required && !slices.ContainsFunc(d.paths, isResolved) && !mountsPVC && w.database.Name != "" {
			out = append(out, w.finding(regions.CodeDataNotOnPVC, d.Name, "mount a PVC where the database writes",
				"container %s mounts no PVC, so its %s is not on persistent storage", w.database.Name, d.Name))
		}
	}
	return out
}

// DataMoves lists the reasons why a pod of the running workload would not find its data after an update to next. If the profile declares
// no directories, or a path cannot be resolved, it compares all PVC mounts.
func DataMoves(running, next *Workload) []string {
	before, after := running.dataDirectories(), next.dataDirectories()
	compareMounts := len(before) == 0
	var out []string
	for i, old := range before {
		updated := after[i]
		compareMounts = compareMounts || (old.Required || len(old.paths) > 0) && !(old.resolved && updated.resolved)
		unresolved := func(dir string) bool { return !isResolved(dir) }
		dropped := func(dir string) bool { return !slices.Contains(updated.paths, dir) }
		switch {
		case old.isDefault && len(running.MissingConfigMaps()) > 0: // the running path may be in a ConfigMap that cannot be read
		case !slices.ContainsFunc(slices.Concat(old.paths, updated.paths), unresolved):
			out = append(out, directoryMoves(running, next, old, updated)...)
		case slices.ContainsFunc(old.paths, dropped), !old.Additive && len(old.paths) != len(updated.paths):
			out = append(out, fmt.Sprintf("the %s would change from %s to %s", old.Name, old, updated))
		}
	}
	if compareMounts && len(out) == 0 {
		return mountChanges(running, next)
	}
	return out
}

func (d directories) String() string { return cmp.Or(strings.Join(d.paths, ", "), "the default") }

func directoryMoves(running, next *Workload, old, updated directories) []string {
	if len(old.paths) != len(updated.paths) && !old.Additive || len(old.paths) > 0 && len(updated.paths) == 0 {
		return []string{fmt.Sprintf("the %s would change from %s to %s", old.Name, old, updated)}
	}
	var out []string
	for _, dir := range old.paths {
		before := running.locations(old, dir)
		if slices.ContainsFunc(updated.paths, func(other string) bool {
			return slices.EqualFunc(before, next.locations(updated, other), location.sameData)
		}) {
			continue
		}
		successor := dir
		if !slices.Contains(updated.paths, dir) {
			successor = updated.paths[0]
		}
		after, at := next.locations(updated, successor), 0
		for at < min(len(before), len(after))-1 && before[at].sameData(after[at]) {
			at++
		}
		out = append(out, fmt.Sprintf("the %s %s would move from %s to %s", old.Name, dir, before[at], after[at]))
	}
	return out
}
