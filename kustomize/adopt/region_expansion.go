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

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

const (
	// RegionExpansionFile is the topology file that describes the database after a multi-region expansion.
	RegionExpansionFile = "spread.yaml"
	// expansionComponentDir is the component that this file references.
	expansionComponentDir = "spread"
)

// regionExpansion prepares the expansion of a database with one StatefulSet to more clusters.
type regionExpansion struct {
	db          detectedDatabase
	stsName     string
	clusters    []clusterInventory // the source clusters, then the new ones
	sourceCount int
	problems    *multierror.Error
	notes       []string

	skipDataVolumeChecks bool
}

func (w *regionExpansion) addRefusal(cluster, format string, args ...any) {
	w.problems = multierror.Append(w.problems, fmt.Errorf("%s: %s", cluster, texts.SafeLine(fmt.Sprintf(format, args...))))
}

func (w *regionExpansion) addNote(format string, args ...any) {
	if note := fmt.Sprintf(format, args...); !slices.Contains(w.notes, note) {
		w.notes = append(w.notes, note)
	}
}

// generateRegionExpansion adds the files and notes for Options.Into.
func generateRegionExpansion(out Result, sources []clusterInventory, sets []string, db detectedDatabase, o Options) (Result, error) {
	db.expanding = true
	w := &regionExpansion{
		db: db, stsName: sets[0], clusters: slices.Clone(sources), sourceCount: len(sources),
		skipDataVolumeChecks: o.SkipDataVolumeChecks,
	}
	for _, c := range sources {
		for _, problem := range c.certRotatorProblems() {
			w.addRefusal(c.Name, "%s", problem)
		}
	}
	if !db.isRecognised() {
		return Result{}, &NotAdoptableError{multierror.Append(w.problems, errors.New(texts.SafeLine(db.genericReason)+
			". Adding clusters requires a "+
			"database-specific profile: with profile \"generic\", quorate cannot verify that a new replica has joined. To adopt the "+
			"database in its current cluster only, omit --into"))}
	}
	for _, c := range o.Into {
		c.Domain = cmp.Or(c.Domain, regions.ClusterDomain)
		w.clusters = append(w.clusters, clusterInventory{Cluster: c})
	}
	w.assignReplicaCounts(o.Replicas)
	change := w.commonContainerChange()
	w.checkSourceClusters()
	w.prepareNewClusters()
	w.checkNodeRegions()
	w.checkNetworkPolicies()
	if w.problems != nil {
		return Result{}, &NotAdoptableError{w.problems}
	}
	topology, failure, err := generateTopology(w.clusters, sets, db, o)
	if err != nil {
		return Result{}, err
	}
	if failure != regions.FailureRegion {
		w.addNote("the layout in %s does not tolerate the loss of a region. That requires at least three regions, each with fewer than "+
			"half of the replicas. To change the layout, re-run `quorate adopt` with different --into and --replicas values",
			RegionExpansionFile)
	}
	for i, c := range sources {
		if w.clusters[i].replicaCounts[w.stsName] < c.replicaCounts[w.stsName] {
			out.ScaledDown = append(out.ScaledDown, c.Name)
		}
	}
	files, err := w.generateComponent(change)
	maps.Copy(out.Files, files)
	out.Files[RegionExpansionFile], out.Notes = topology, append(out.Notes, w.notes...)
	return out, err
}

// assignReplicaCounts fills in the counts that were not requested. For a range-based database, each new cluster matches the largest
// source cluster. A single quorum group keeps its size, unless more replicas are needed for one per cluster and fewer than half in every
// region.
func (w *regionExpansion) assignReplicaCounts(requested map[string]int) {
	currentTotal, largest := 0, 0
	for _, c := range w.clusters[:w.sourceCount] {
		currentTotal, largest = currentTotal+c.replicaCounts[w.stsName], max(largest, c.replicaCounts[w.stsName])
	}
	singleGroup := regions.Model(w.db.profileFacts().Model) == regions.ModelQuorumGroup
	var unassigned []int
	for i, c := range w.clusters {
		n := cmp.Or(c.replicaCounts[w.stsName], largest)
		if singleGroup {
			n = 1
		}
		if w.clusters[i].replicaCounts = map[string]int{w.stsName: cmp.Or(requested[c.Name], n)}; requested[c.Name] == 0 {
			unassigned = append(unassigned, i)
		}
	}
	for singleGroup && len(unassigned) > 0 {
		perRegion, total := map[string]int{}, 0
		for _, c := range w.clusters {
			perRegion[c.Region], total = perRegion[c.Region]+c.replicaCounts[w.stsName], total+c.replicaCounts[w.stsName]
		}
		next := w.clusters[slices.MinFunc(unassigned, func(a, b int) int {
			x, y := w.clusters[a], w.clusters[b]
			return cmp.Or(perRegion[x.Region]-perRegion[y.Region], x.replicaCounts[w.stsName]-y.replicaCounts[w.stsName])
		})]
		largestRegion := slices.Max(slices.Collect(maps.Values(perRegion)))
		if total >= currentTotal && (len(perRegion) < 3 || 2*largestRegion < total || perRegion[next.Region] == largestRegion) {
			return
		}
		next.replicaCounts[w.stsName]++
	}
}

// commonContainerChange returns the change to the database container, which must be the same in all source clusters.
func (w *regionExpansion) commonContainerChange() startup.ContainerChange {
	var first startup.ContainerChange
	for i, c := range w.clusters[:w.sourceCount] {
		pods, _ := parsePodTemplate(c, c.statefulSets[0]) // detection already parsed it
		start, _ := pods.FindInvocation()
		change := pods.ChangeForRegionExpansion(start)
		for _, problem := range change.Problems {
			w.addRefusal(c.Name, "container %s %s", change.Container, problem)
		}
		for _, warning := range change.Doubts {
			w.addNote("container %s: %s", change.Container, warning)
		}
		w.checkLocality(c, start)
		change.Problems, change.Doubts = nil, nil
		if i == 0 {
			first = change
		} else if !reflect.DeepEqual(first, change) {
			w.addRefusal(c.Name, "the database command differs from the command in cluster %s. All clusters must use the same command, "+
				"apart from host names, join addresses and locality. Move any other differences into environment variables",
				w.clusters[0].Name)
		}
	}
	return first
}

func (w *regionExpansion) databaseContainer(c clusterInventory) map[string]any {
	main, _ := findDatabaseContainer(c, c.statefulSets[0])
	return main
}

// checkLocality checks the replicas' locality tiers, which the expansion replaces with the region alone.
func (w *regionExpansion) checkLocality(c clusterInventory, s startup.Invocation) {
	flag := s.Known.CommandLine.Expansion.LocalityFlag
	if file := s.Known.CommandLine.Expansion.LocalityFileFlag; file != "" {
		if _, has := s.Setting(file); has {
			w.addNote("%s: quorate replaces %s with %s=region=%s, and cannot read your locality file. Before applying, check that the "+
				"file "+
				"specifies the same region. If the file has other locality tiers, remove the database's placement constraints that use "+
				"those tiers", c.Name, file, flag, c.Region)
		}
	}
	locality, has := s.Setting(flag)
	if flag == "" || !has {
		return
	}
	for tier := range strings.SplitSeq(locality, ",") {
		switch key, value, _ := strings.Cut(tier, "="); {
		case key == "region" && value == c.Region:
		case key == "region" && !strings.ContainsAny(value, "$`"):
			w.addRefusal(c.Name, "the replicas have locality %s, which differs from the region that you specified. The database's "+
				"placement "+
				"rules may depend on the current region name. To keep that name, pass --cluster %s=%s@%s", tier, c.Name, c.Context, value)
		default:
			w.addNote("%s: %s changes to region=%s and loses the locality tier %s. Before applying, remove that tier from the database's "+
				"placement rules. If the tier is the availability zone, you can keep it by setting `locality: {zone: podLabel}` in %s",
				c.Name, flag, c.Region, tier, RegionExpansionFile)
		}
	}
}

// generateComponent returns the kustomize component that applies the change.
func (w *regionExpansion) generateComponent(change startup.ContainerChange) (map[string][]byte, error) {
	container := map[string]any{"name": change.Container}
	for key, words := range map[string][]string{"command": change.Command, "args": change.Args} {
		if words != nil {
			container[key] = words
		}
	}
	env := lists.Map(change.Removed, func(name string) map[string]any { return map[string]any{"name": name, "$patch": "delete"} })
	for _, e := range change.Added {
		env = append(env, map[string]any{"name": e.Name, "value": e.Value})
	}
	if len(env) > 0 {
		container["env"] = env
	}
	out := baseWriter{files: map[string][]byte{}}
	out.writeYAML(expansionComponentDir+"/statefulset.yaml", w.patchHeaderComment(change), map[string]any{
		"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": map[string]any{"name": w.stsName},
		"spec": map[string]any{"template": map[string]any{"spec": map[string]any{"containers": []any{container}}}},
	})
	out.writeYAML(expansionComponentDir+"/kustomization.yaml", "# Changes that "+RegionExpansionFile+" applies to the base in every "+
		"cluster.\n", map[string]any{
		"apiVersion": "kustomize.config.k8s.io/v1alpha1", "kind": "Component", "patches": []any{map[string]any{"path": "statefulset.yaml"}},
	})
	return out.files, out.err
}

func (w *regionExpansion) patchHeaderComment(change startup.ContainerChange) string {
	text := "# With spec.spread, each overlay sets environment variables for the replica's cross-cluster DNS name and its join addresses.\n"
	if change.Command != nil || change.Args != nil {
		text += "# command, args: copied from the base, without the single-cluster host name and join flags. Edit the database's flags " +
			"in this file.\n"
	}
	if len(w.db.profileFacts().CommandLine.Expansion.AddFlags) > 0 {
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
