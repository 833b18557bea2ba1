package adopt

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

const (
	// SpreadFile is the topology file that describes the database after a multi-region expansion.
	SpreadFile = "spread.yaml"
	// componentDir is the component that this file references.
	componentDir = "spread"
)

// way prepares the expansion of a database with one StatefulSet to more clusters.
type way struct {
	db       database
	set      string
	clusters []collected // the source clusters, then the new ones
	old      int
	problems *multierror.Error
	notes    []string

	skipDataVolumeChecks bool
}

func (w *way) refuse(cluster, format string, args ...any) {
	w.problems = multierror.Append(w.problems, fmt.Errorf("%s: %s", cluster, regions.OneLine(fmt.Sprintf(format, args...))))
}

func (w *way) note(format string, args ...any) {
	if note := fmt.Sprintf(format, args...); !slices.Contains(w.notes, note) {
		w.notes = append(w.notes, note)
	}
}

// spread adds the files and notes for Options.Into.
func spread(out Result, old []collected, sets []string, db database, o Options) (Result, error) {
	db.spreads = true
	w := &way{db: db, set: sets[0], clusters: slices.Clone(old), old: len(old), skipDataVolumeChecks: o.SkipDataVolumeChecks}
	for _, c := range old {
		for _, problem := range c.rotatorProblems() {
			w.refuse(c.Name, "%s", problem)
		}
	}
	if db.profile == "generic" {
		return Result{}, &Unfit{multierror.Append(w.problems, errors.New(regions.OneLine(db.unknown)+". Adding clusters requires a "+
			"database-specific profile: with profile \"generic\", quorate cannot verify that a new replica has joined. To adopt the "+
			"database in its current cluster only, omit --into"))}
	}
	for _, c := range o.Into {
		c.Domain = cmp.Or(c.Domain, regions.ClusterDomain)
		w.clusters = append(w.clusters, collected{Cluster: c})
	}
	w.deal(o.Replicas)
	change := w.change()
	w.checkOld()
	w.checkNew()
	w.checkRegions()
	w.checkPolicies()
	if w.problems != nil {
		return Result{}, &Unfit{w.problems}
	}
	topology, failure, err := writeTopology(w.clusters, sets, db, o)
	if err != nil {
		return Result{}, err
	}
	if failure != regions.FailureRegion {
		w.note("the layout in %s does not tolerate the loss of a region. That requires at least three regions, each with fewer than "+
			"half of the replicas. To change the layout, re-run `quorate adopt` with different --into and --replicas values", SpreadFile)
	}
	for i, c := range old {
		if w.clusters[i].sizes[w.set] < c.sizes[w.set] {
			out.ScaledDown = append(out.ScaledDown, c.Name)
		}
	}
	files, err := w.component(change)
	maps.Copy(out.Files, files)
	out.Files[SpreadFile], out.Notes = topology, append(out.Notes, w.notes...)
	return out, err
}

// deal fills in the counts that were not requested. For a range-based database, each new cluster matches the largest source cluster. A
// single quorum group keeps its size, unless more replicas are needed for one per cluster and fewer than half in every region.
func (w *way) deal(given map[string]int) {
	now, largest := 0, 0
	for _, c := range w.clusters[:w.old] {
		now, largest = now+c.sizes[w.set], max(largest, c.sizes[w.set])
	}
	group := regions.Model(w.db.facts().Model) == regions.ModelQuorumGroup
	var free []int
	for i, c := range w.clusters {
		n := cmp.Or(c.sizes[w.set], largest)
		if group {
			n = 1
		}
		if w.clusters[i].sizes = map[string]int{w.set: cmp.Or(given[c.Name], n)}; given[c.Name] == 0 {
			free = append(free, i)
		}
	}
	for group && len(free) > 0 {
		in, all := map[string]int{}, 0
		for _, c := range w.clusters {
			in[c.Region], all = in[c.Region]+c.sizes[w.set], all+c.sizes[w.set]
		}
		next := w.clusters[slices.MinFunc(free, func(a, b int) int {
			x, y := w.clusters[a], w.clusters[b]
			return cmp.Or(in[x.Region]-in[y.Region], x.sizes[w.set]-y.sizes[w.set])
		})]
		most := slices.Max(slices.Collect(maps.Values(in)))
		if all >= now && (len(in) < 3 || 2*most < all || in[next.Region] == most) {
			return
		}
		next.sizes[w.set]++
	}
}

// change returns the change to the database container, which must be the same in all source clusters.
func (w *way) change() startup.Change {
	var first startup.Change
	for i, c := range w.clusters[:w.old] {
		pods, _ := podsOf(c, c.sets[0]) // detection already parsed it
		start, _ := pods.Start()
		change := pods.Spread(start)
		for _, problem := range change.Problems {
			w.refuse(c.Name, "container %s %s", change.Container, problem)
		}
		for _, doubt := range change.Doubts {
			w.note("container %s: %s", change.Container, doubt)
		}
		w.checkPlace(c, start)
		change.Problems, change.Doubts = nil, nil
		if i == 0 {
			first = change
		} else if !reflect.DeepEqual(first, change) {
			w.refuse(c.Name, "the database command differs from the command in cluster %s. All clusters must use the same command, "+
				"apart from host names, join addresses and locality. Move any other differences into environment variables",
				w.clusters[0].Name)
		}
	}
	return first
}

func (w *way) container(c collected) map[string]any {
	main, _ := mainContainer(c, c.sets[0])
	return main
}

// checkPlace checks the replicas' locality tiers, which the expansion replaces with the region alone.
func (w *way) checkPlace(c collected, s startup.Start) {
	flag := s.Known.Running.Spread.Place
	if file := s.Known.Running.Spread.PlaceFile; file != "" {
		if _, has := s.Setting(file); has {
			w.note("%s: quorate replaces %s with %s=region=%s, and cannot read your locality file. Before applying, check that the file "+
				"specifies the same region. If the file has other locality tiers, remove the database's placement constraints that use "+
				"those tiers", c.Name, file, flag, c.Region)
		}
	}
	place, has := s.Setting(flag)
	if flag == "" || !has {
		return
	}
	for tier := range strings.SplitSeq(place, ",") {
		switch key, value, _ := strings.Cut(tier, "="); {
		case key == "region" && value == c.Region:
		case key == "region" && !strings.ContainsAny(value, "$`"):
			w.refuse(c.Name, "the replicas have locality %s, which differs from the region that you specified. The database's placement "+
				"rules may depend on the current region name. To keep that name, pass --cluster %s=%s@%s", tier, c.Name, c.Context, value)
		default:
			w.note("%s: %s changes to region=%s and loses the locality tier %s. Before applying, remove that tier from the database's "+
				"placement rules. If the tier is the availability zone, you can keep it by setting `locality: {zone: podLabel}` in %s",
				c.Name, flag, c.Region, tier, SpreadFile)
		}
	}
}

// component returns the kustomize component that applies the change.
func (w *way) component(change startup.Change) (map[string][]byte, error) {
	container := map[string]any{"name": change.Container}
	for key, words := range map[string][]string{"command": change.Command, "args": change.Args} {
		if words != nil {
			container[key] = words
		}
	}
	var env []map[string]any
	for _, name := range change.Removed {
		env = append(env, map[string]any{"name": name, "$patch": "delete"})
	}
	for _, e := range change.Added {
		env = append(env, map[string]any{"name": e.Name, "value": e.Value})
	}
	if len(env) > 0 {
		container["env"] = env
	}
	out := writer{files: map[string][]byte{}}
	out.yaml(componentDir+"/statefulset.yaml", w.explain(change), map[string]any{
		"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": map[string]any{"name": w.set},
		"spec": map[string]any{"template": map[string]any{"spec": map[string]any{"containers": []any{container}}}},
	})
	out.yaml(componentDir+"/kustomization.yaml", "# Changes that "+SpreadFile+" applies to the base in every cluster.\n", map[string]any{
		"apiVersion": "kustomize.config.k8s.io/v1alpha1", "kind": "Component", "patches": []any{map[string]any{"path": "statefulset.yaml"}},
	})
	return out.files, out.err
}

func (w *way) explain(change startup.Change) string {
	text := "# With spec.spread, each overlay sets environment variables for the replica's cross-cluster DNS name and its join addresses.\n"
	if change.Command != nil || change.Args != nil {
		text += "# command, args: copied from the base, without the single-cluster host name and join flags. Edit the database's flags " +
			"in this file.\n"
	}
	if len(w.db.facts().Running.Spread.With) > 0 {
		text += "# $(QUORATE_…): references to those environment variables, expanded by Kubernetes.\n"
	}
	if len(change.Removed) > 0 {
		text += "# $patch: delete: removes the base's environment variables for the single-cluster host name and join addresses.\n"
	}
	if len(change.Added) > 0 {
		text += "# The env entries below tune the database for cross-region latency. Entries set to \"\" clear a variable inherited " +
			"from a ConfigMap.\n"
	}
	return text
}
