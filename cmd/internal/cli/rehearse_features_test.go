package cli

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/json"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// featureTrial runs commands on the variants of one deployment of the catalog.
type featureTrial struct {
	featureCatalog
	t               *testing.T
	deployment, dir string
}

func newFeatureTrial(t *testing.T, c featureCatalog, deployment string) featureTrial {
	dir := t.TempDir()
	assert.NilError(t, os.CopyFS(dir, os.DirFS(featuresDir)))
	return featureTrial{c, t, deployment, dir}
}

// write returns the name of a new topology file with the features.
func (f featureTrial) write(features []string) string {
	file, err := os.CreateTemp(f.dir, "*.yaml")
	assert.NilError(f.t, err)
	assert.NilError(f.t, file.Close())
	assert.NilError(f.t, os.WriteFile(file.Name(), f.topology(f.t, f.deployment, features...), 0o600))
	return file.Name()
}

// firstOutput is the first JSON document of rehearse or validate.
type firstOutput struct {
	Plan     planner.Plan
	Problems regions.Problems
}

// run checks the exit code of a command.
func (f featureTrial) run(want int, args ...string) (first firstOutput) {
	f.t.Helper()
	var out, problems bytes.Buffer
	p := &process{
		in: strings.NewReader(""), out: &out, err: &problems, env: func(string) string { return "" }, now: time.Now, random: rand.Reader,
	}
	code := p.runCommandLine(f.t.Context(), append(args, "--output", "json"))
	if err := json.NewDecoder(&out).Decode(&first); err != nil || code != want {
		f.t.Fatalf("%v exits with %d, want %d: %.1500s%+v %v", args, code, want, &problems, first.Plan.Refusals, err)
	}
	return first
}

// add rehearses a change, and then the same change with a region lost halfway, after which the plan must become empty.
func (f featureTrial) add(before, after string) {
	f.t.Helper()
	if steps := len(f.run(ExitOK, "rehearse", "-f", after, "--from", before).Plan.Steps); steps > 0 {
		f.run(ExitOK, "rehearse", "-f", after, "--from", before, "--lose", "r1@"+strconv.Itoa((steps+1)/2))
	}
}

// installAndLose rehearses an installation, checks that it leaves nothing to do, and rehearses every loss.
func (f featureTrial) installAndLose(file string) {
	f.t.Helper()
	assert.Assert(f.t, len(f.run(ExitOK, "rehearse", "-f", file).Plan.Steps) > 0)
	remaining := f.run(ExitOK, "rehearse", "-f", file, "--from", file, "--every-loss").Plan.Steps
	assert.Assert(f.t, len(remaining) == 0, "%+v", remaining)
}

// refusalToAdd returns the code with which the planner refuses to add a feature to a running deployment, or "".
func (f featureTrial) refusalToAdd(feature string) string {
	return cmp.Or(f.Features[feature].CannotAdd[f.deployment], f.Features[feature].CannotAdd["all"])
}

func (f featureTrial) tryAlone(feature string) {
	features := f.withPrerequisites(feature)
	if at := slices.IndexFunc(features, func(name string) bool { return !f.supports(f.deployment, name) }); at >= 0 {
		problems := f.run(ExitInvalid, "validate", "-f", f.write(features[:at+1])).Problems.Errors()
		assert.Assert(f.t, slices.ContainsFunc(problems, func(p regions.Problem) bool { return slices.Contains(f.Unsupported, p.Code) }),
			problems)
		return
	}
	before, after := f.write(features[:len(features)-1]), f.write(features)
	f.installAndLose(after)
	if code := f.refusalToAdd(feature); code != "" {
		refusals := f.run(ExitUnsafe, "rehearse", "-f", after, "--from", before).Plan.Refusals
		assert.Assert(f.t, slices.ContainsFunc(refusals, func(r planner.Refusal) bool { return r.Code == code }), "%+v", refusals)
		return
	}
	f.add(before, after)
}

// combinations returns sets of features to which no other can be added, because it would overwrite a setting of theirs or fail
// validation. Every supported feature is in at least one.
func (f featureTrial) combinations() (sets [][]string) {
	supported := lists.Filter(slices.Sorted(maps.Keys(f.Features)), func(name string) bool { return f.supports(f.deployment, name) })
	for unused := supported; len(unused) > 0; unused = lists.Difference(unused, sets[len(sets)-1]) {
		set := f.withPrerequisites(unused[0])
		for _, name := range slices.Concat(unused, supported) {
			if larger := append(slices.Clone(set), lists.Difference(f.withPrerequisites(name), set)...); f.areCompatible(set, larger) {
				set = larger
			}
		}
		sets = append(sets, set)
	}
	return sets
}

func (f featureTrial) areCompatible(set, larger []string) bool {
	if len(larger) == len(set) {
		return false
	}
	own := lists.Difference(settingsOf(f.spec(f.deployment, set...), ""), settingsOf(f.spec(f.deployment), ""))
	if len(lists.Difference(own, settingsOf(f.spec(f.deployment, larger...), ""))) > 0 {
		return false
	}
	_, problems := load.Parse(f.topology(f.t, f.deployment, larger...), "topology.yaml")
	return len(problems.Errors()) == 0
}

func (f featureTrial) tryTogether(features []string) {
	f.t.Log(features)
	isFixed := func(name string) bool { return f.refusalToAdd(name) != "" }
	fixed := lists.Filter(features, isFixed)
	for _, name := range features { // a setting that is hard to change, such as TLS, advances one stage in each run
		if stages := f.withPrerequisites(name); slices.ContainsFunc(stages, isFixed) {
			fixed = append(fixed, stages[:len(stages)-1]...)
		}
	}
	before := f.write(lists.Filter(features, func(name string) bool { return slices.Contains(fixed, name) }))
	after := f.write(features)
	f.installAndLose(after)
	f.add(before, after)
}

func TestRehearseAnyFeatureAlone(t *testing.T) {
	t.Parallel()
	c := loadFeatureCatalog(t)
	for deployment := range c.Deployments {
		t.Run(deployment, func(t *testing.T) {
			t.Parallel()
			// The user's manifests get the features that they share with the profile's only in combination.
			profile, isOwn := strings.CutPrefix(deployment, "own-")
			features := slices.DeleteFunc(slices.Sorted(maps.Keys(c.Features)), func(name string) bool {
				return isOwn && c.supports(deployment, name) && c.supports(profile, name)
			})
			for _, feature := range sampling.SoakSubset(t, 1, features) {
				t.Run(feature, func(t *testing.T) {
					t.Parallel()
					newFeatureTrial(t, c, deployment).tryAlone(feature)
				})
			}
		})
	}
}

func TestRehearseAnyFeaturesTogether(t *testing.T) {
	t.Parallel()
	c := loadFeatureCatalog(t)
	own := lists.Difference(slices.Collect(maps.Keys(c.Deployments)), profiles.Names())
	for _, deployment := range slices.Concat(profiles.Names(), sampling.SoakSubset(t, 0, own)) {
		t.Run(deployment, func(t *testing.T) {
			t.Parallel()
			for i, features := range sampling.SoakSubset(t, 1, newFeatureTrial(t, c, deployment).combinations()) {
				t.Run(strconv.Itoa(i), func(t *testing.T) {
					t.Parallel()
					newFeatureTrial(t, c, deployment).tryTogether(features)
				})
			}
		})
	}
}
