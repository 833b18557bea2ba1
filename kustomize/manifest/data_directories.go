package manifest

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions/load"
)

// SkipDataChecksFlag overrides the findings of CheckDataOnPVC and DescribeDataMoves.
const SkipDataChecksFlag = "--skip-data-volume-checks"

// inMemoryPath is the placeholder path of an in-memory store.
const inMemoryPath = "(memory)"

// dataDirectory holds the paths configured by one setting of the database.
type dataDirectory struct {
	profiles.Directory
	paths []string // absolute, if resolved
	// resolved is false if there may be other paths, or if a path is only known at run time.
	resolved bool
	// isDefault is true if no known setting specifies a path.
	isDefault bool
}

// dataDirectories returns an entry for every directory that the topology's profile declares.
func (w *Workload) dataDirectories() []dataDirectory {
	var out []dataDirectory
	for _, rule := range w.profile.CommandLine.Checks.Directories {
		d := dataDirectory{Directory: rule, paths: w.command.configuredPaths(rule), resolved: true}
		if len(d.paths) == 0 {
			d.resolved = w.command.complete
			if d.isDefault = true; w.command.recognised && rule.Default != "" {
				d.paths = []string{w.command.expandFlagReferences(rule.Default)}
			}
		}
		for i, p := range d.paths {
			if workingDir := w.workingDir(); p != inMemoryPath && !path.IsAbs(p) && !strings.HasPrefix(p, "$") {
				p = path.Join(workingDir, p)
			}
			d.paths[i] = path.Clean(p)
			d.resolved = d.resolved && isResolvedPath(p)
		}
		out = append(out, d)
	}
	return out
}

func isResolvedPath(dir string) bool {
	return dir == inMemoryPath || path.IsAbs(dir) && !strings.Contains(dir, "$")
}

var flagReferencePattern = regexp.MustCompile(`\{(--[-\w]+)=([^}]*)\}`)

// expandFlagReferences replaces each {--flag=default} by the flag's value.
func (l commandLine) expandFlagReferences(text string) string {
	return flagReferencePattern.ReplaceAllStringFunc(text, func(reference string) string {
		match := flagReferencePattern.FindStringSubmatch(reference)
		return cmp.Or(l.effectiveSetting(match[1]).value, match[2])
	})
}

var cdCommandPattern = regexp.MustCompile(`(?:^|[\s;&(])cd\s+"?([^\s;&|)"]*)`)

// workingDir returns the directory in which the database starts, or "" if it is unknown.
func (w *Workload) workingDir() string {
	dir := cmp.Or(w.database.WorkingDir, w.profile.CommandLine.Checks.WorkingDir)
	for _, match := range cdCommandPattern.FindAllStringSubmatch(w.command.script, -1) {
		if path.IsAbs(match[1]) || strings.HasPrefix(match[1], "$") {
			dir = ""
		}
		dir = path.Join(dir, match[1])
	}
	return dir
}

// configuredPaths returns the unresolved paths that flags or variables specify for a directory.
func (l commandLine) configuredPaths(rule profiles.Directory) []string {
	var paths []string
	for _, call := range l.invocations {
		settings := lists.FlatMap(rule.Flags, func(flag string) []flagSetting { return l.flagOrEnvSettings(call, flag) })
		if len(settings) == 0 {
			settings = l.envSetting(rule.Variable)
		}
		if !rule.Additive && len(settings) > 1 {
			settings = settings[len(settings)-1:]
		}
		for _, s := range settings {
			paths = append(paths, pathsInValue(rule, s.value)...)
		}
	}
	return lists.SortedUnique(paths)
}

func pathsInValue(rule profiles.Directory, value string) []string {
	switch {
	case value == "":
		return nil
	case rule.InMemory != "" && profiles.MustPattern(rule.InMemory).MatchString(value):
		return []string{inMemoryPath}
	case rule.Path == "":
		return []string{value}
	}
	var paths []string
	for _, match := range profiles.MustPattern(rule.Path).FindAllStringSubmatch(value, -1) {
		paths = append(paths, strings.Join(match[1:], ""))
	}
	return paths
}

// storageLocations returns the storage behind a directory, and behind each of its subdirectories that another mount could cover.
func (w *Workload) storageLocations(d dataDirectory, dir string) []storageLocation {
	if dir == inMemoryPath {
		return []storageLocation{{volume: "memory"}}
	}
	out := []storageLocation{w.locateStorage(w.database, dir)}
	for _, sub := range d.Contains {
		out = append(out, w.locateStorage(w.database, path.Join(dir, sub)))
	}
	return out
}

// CheckDataOnPVC reports database directories that are not on a PVC. It reports nothing if the profile declares no directories.
func (w *Workload) CheckDataOnPVC() []Finding {
	hint := "mount a PVC at that path or at a parent directory. In a JSON patch, append to \"volumeMounts/-\", because adding " +
		"\"volumeMounts\" replaces the whole list"
	out := w.checkDataPathsOnPVC()
	for _, d := range w.dataDirectories() {
		for _, dir := range slices.DeleteFunc(slices.Clone(d.paths), func(dir string) bool { return !isResolvedPath(dir) }) {
			all := w.storageLocations(d, dir)
			at := slices.IndexFunc(all, func(l storageLocation) bool { return !l.onPVC })
			mount, _, _ := w.findMount(w.database, dir)
			switch {
			case dir == inMemoryPath:
				out = append(out, w.newFinding(load.CodeDataNotOnPVC, d.Name+" "+dir, "set it to a path on a PVC",
					"a %s (%s) is in memory, so a restart loses its data", d.Name, d.Flags[0]))
			case at < 0 && mount.ReadOnly:
				out = append(out, w.newFinding(load.CodeDataNotOnPVC, d.Name+" "+dir, "remove \"readOnly\" from the volume mount",
					"the %s %s of container %s is mounted read-only", d.Name, dir, w.database.Name))
			case at >= 0:
				shown := path.Join(dir, slices.Concat([]string{""}, d.Contains)[at])
				out = append(out, w.newFinding(load.CodeDataNotOnPVC, d.Name+" "+dir, hint,
					"the %s %s of container %s is not on a PVC, but on %s", d.Name, shown, w.database.Name, all[at].volume))
			}
		}
		mountsPVC := slices.ContainsFunc(w.pvcMounts(), func(m pvcMount) bool { return m.container == w.database.Name })
		if d.Required && !slices.ContainsFunc(d.paths, isResolvedPath) && !mountsPVC && w.database.Name != "" {
			out = append(out, w.newFinding(load.CodeDataNotOnPVC, d.Name, "mount a PVC where the database writes",
				"container %s mounts no PVC, so its %s is not on persistent storage", w.database.Name, d.Name))
		}
	}
	return out
}

// DescribeDataMoves lists the reasons why a pod of the running workload would not find its data after an update to next. If the profile
// declares no directories, or a path cannot be resolved, it compares all PVC mounts.
func DescribeDataMoves(running, next *Workload) []string {
	before, after := running.dataDirectories(), next.dataDirectories()
	compareMounts := len(before) == 0
	var out []string
	for i, old := range before {
		updated := after[i]
		compareMounts = compareMounts || (old.Required || len(old.paths) > 0) && !(old.resolved && updated.resolved)
		unresolved := func(dir string) bool { return !isResolvedPath(dir) }
		dropped := func(dir string) bool { return !slices.Contains(updated.paths, dir) }
		switch {
		case old.isDefault && len(running.MissingConfigMaps()) > 0: // the running path may be in a ConfigMap that cannot be read
		case !slices.ContainsFunc(slices.Concat(old.paths, updated.paths), unresolved):
			out = append(out, describeDirectoryMoves(running, next, old, updated)...)
		case slices.ContainsFunc(old.paths, dropped), !old.Additive && len(old.paths) != len(updated.paths):
			out = append(out, fmt.Sprintf("the %s would change from %s to %s", old.Name, old, updated))
		}
	}
	if compareMounts && len(out) == 0 {
		return describeMountChanges(running, next)
	}
	return out
}

func (d dataDirectory) String() string { return cmp.Or(strings.Join(d.paths, ", "), "the default") }

func describeDirectoryMoves(running, next *Workload, old, updated dataDirectory) []string {
	if len(old.paths) != len(updated.paths) && !old.Additive || len(old.paths) > 0 && len(updated.paths) == 0 {
		return []string{fmt.Sprintf("the %s would change from %s to %s", old.Name, old, updated)}
	}
	var out []string
	for _, dir := range old.paths {
		before := running.storageLocations(old, dir)
		if slices.ContainsFunc(updated.paths, func(other string) bool {
			return slices.EqualFunc(before, next.storageLocations(updated, other), storageLocation.holdsSameData)
		}) {
			continue
		}
		successor := dir
		if !slices.Contains(updated.paths, dir) {
			successor = updated.paths[0]
		}
		after, at := next.storageLocations(updated, successor), 0
		for at < min(len(before), len(after))-1 && before[at].holdsSameData(after[at]) {
			at++
		}
		out = append(out, fmt.Sprintf("the %s %s would move from %s to %s", old.Name, dir, before[at], after[at]))
	}
	return out
}
