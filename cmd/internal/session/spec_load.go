package session

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/cmd/internal/confinedfs"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// Deployment is a topology with everything that can be derived from it offline.
type Deployment struct {
	File     string
	Topology *regions.Topology
	// Problems are warnings and notes about the topology and the built objects.
	Problems  regions.Problems
	Profile   profiles.Profile
	Rendering kustomize.Rendering
	Desired   map[string][]map[string]any // built objects, per cluster
	// SkippedClusters lists the clusters of a rollback's topology that the current topology lacks. They are not changed.
	SkippedClusters []string
	// ReplicaChanges lists the replica counts of a rollback's topology that differ from the current ones, such as use1=3.
	ReplicaChanges []string
	// ReplicaSourceLines maps each cluster to the file:line of its replica count.
	ReplicaSourceLines map[string]string

	// findings are the faults of the built objects, and findingSources the entries that cause them (checkManifests).
	findings       regions.Problems
	findingSources map[string]string

	topologyFile TopologyFile
	render       func(*regions.Topology) (kustomize.Rendering, error)
	// For removed clusters: contexts that override the recorded ones, and the governing Services by pool.
	contextOverrides       map[string]string
	removedClusterServices map[string]map[string]string
}

// TopologyFile holds the contents of a topology file, which is read only once because it may be a pipe.
type TopologyFile struct {
	File     string
	Data     []byte
	Topology *regions.Topology
	Problems regions.Problems

	editRendering func(kustomize.Rendering) // set only by BuildScratchDeployment
	// isRecorded is set if a Job has read the topology from the clusters, and isAgreed if a majority of them has it.
	isRecorded, isAgreed bool
}

// recordedText returns the topology as a run records it.
func (d TopologyFile) recordedText() (string, error) {
	text, err := load.RecordedText(d.Data)
	if err == nil {
		text, _, err = regions.RedactSecrets(text)
	}
	return text, err
}

// ReadTopology reads and validates the topology file. On failure, the result holds whatever could be read.
func (s *Session) ReadTopology(ctx context.Context) (TopologyFile, error) {
	if s.Job != nil {
		return s.readRecordedTopology(ctx)
	}
	file := s.File
	data, err := ReadFile(ctx, file, s.AlsoRead...)
	if err != nil {
		return TopologyFile{File: file}, err
	}
	parsed, err := ParseTopology(data, file, s.AlsoRead...)
	if err != nil || s.CheckTopology == nil {
		return parsed, err
	}
	if problems := parsed.withLineNumbers(s.CheckTopology(parsed.Topology)); len(problems) > 0 {
		parsed.Problems = append(parsed.Problems, problems...)
		return parsed, InvalidTopologyError{file, parsed.Problems}
	}
	return parsed, nil
}

// ProfileOpener opens the profile directory of a topology file, if it is in the git work tree or in one of allowedDirs.
func ProfileOpener(file string, allowedDirs []string) load.ProfileOpener {
	return func(profile string) (fs.FS, error) {
		root, dir, err := confinedfs.ReferencedDirFS(file, filepath.Join(filepath.Dir(file), profile), allowedDirs)
		if err != nil {
			return nil, err
		}
		return fs.Sub(root, dir)
	}
}

// ParseTopology parses and validates a topology. Its profile may be in the git work tree or in one of allowedDirs.
func ParseTopology(data []byte, file string, allowedDirs ...string) (TopologyFile, error) {
	t, problems := load.ParseWithProfile(data, file, ProfileOpener(file, allowedDirs))
	d := TopologyFile{File: file, Data: data, Topology: t, Problems: problems}
	if len(problems.Errors()) > 0 {
		return d, InvalidTopologyError{file, problems}
	}
	return d, nil
}

// LoadDeployment reads the topology file and builds every cluster's objects.
func (s *Session) LoadDeployment(ctx context.Context) (*Deployment, error) {
	parsed, err := s.ReadTopology(ctx)
	if err != nil {
		return nil, err
	}
	return s.BuildDeployment(parsed)
}

// LoadOverlay is LoadDeployment for a command that prints the manifests of one cluster. It may omit the other clusters' objects, and the
// warnings. An empty or unknown cluster selects all.
func (s *Session) LoadOverlay(ctx context.Context, cluster string) (*Deployment, error) {
	parsed, err := s.ReadTopology(ctx)
	if err != nil {
		return nil, err
	}
	if _, isKnown := parsed.Topology.ClusterByName(cluster); !isKnown {
		return s.BuildDeployment(parsed)
	}
	d, err := s.renderOverlays(parsed)
	if err != nil {
		return nil, err
	}
	overlay := d.Rendering.Overlays[slices.IndexFunc(d.Rendering.Overlays, func(o kustomize.Overlay) bool { return o.Cluster == cluster })]
	objects, err := d.validateOverlay(overlay, build.AllObjects(d.Rendering.Files, []string{overlay.Dir})[0])
	if err != nil {
		return d, d.buildOverlays() // which finds the patch that causes it
	}
	d.Desired = map[string][]map[string]any{cluster: objects}
	return d, nil
}

// BuildDeployment builds every cluster's objects from a valid topology.
func (s *Session) BuildDeployment(parsed TopologyFile) (*Deployment, error) {
	if parsed.isRecorded {
		return recordedDeployment(parsed)
	}
	d, err := s.renderOverlays(parsed)
	if err != nil {
		return nil, err
	}
	if err := d.buildOverlays(); err != nil {
		return d, err
	}
	d.Problems = slices.Concat(d.Problems, s.inputWarnings(d), parsed.withLineNumbers(kustomize.CheckPitfalls(parsed.Topology,
		d.Desired)), parsed.withLineNumbers(manifest.HostNetworkWarnings(parsed.Topology, d.Desired)), d.findings)
	return d, nil
}

// renderOverlays renders every cluster's overlay without building it.
func (s *Session) renderOverlays(parsed TopologyFile) (*Deployment, error) {
	t := parsed.Topology
	root, dir, err := parsed.resolveKustomizeBase(s.AlsoRead)
	if err != nil {
		return nil, err
	}
	d := &Deployment{
		File: parsed.File, Topology: t, Problems: parsed.Problems, ReplicaSourceLines: parsed.replicaSourceLines(),
		topologyFile: parsed,
	}
	if d.Profile, err = kustomize.ProfileOf(t); err != nil {
		return nil, failure.WithHint(failure.InvalidInput(fmt.Errorf("profile \"%s\": %w", t.Spec.Profile, err)), hintFixOverlays)
	}
	d.render = func(t *regions.Topology) (kustomize.Rendering, error) {
		r, err := kustomize.RenderWithin(t, d.Profile, root, dir)
		if err != nil {
			return r, failure.WithHint(failure.InvalidInput(err), hintFixOverlays)
		}
		if err := parsed.addReferencedFiles(&r, t, s.AlsoRead); err != nil {
			return r, err
		}
		if parsed.editRendering != nil {
			parsed.editRendering(r)
		}
		return r, completeRendering(r, t, d.Profile)
	}
	d.Rendering, err = d.render(t)
	return d, err
}

// completeRendering adds the patches that depend on the built objects. An overlay that does not build is left for buildOverlays to report.
func completeRendering(r kustomize.Rendering, t *regions.Topology, p profiles.Profile) error {
	if !t.HasIdentity() && !r.MaySetSyncOptions(t) {
		return nil
	}
	objects := map[string][]map[string]any{}
	for i, built := range build.AllObjects(r.Files, lists.Map(r.Overlays, func(o kustomize.Overlay) string { return o.Dir })) {
		objects[r.Overlays[i].Cluster] = built.Objects
	}
	if err := r.AddIdentity(t, p, objects); err != nil {
		return failure.WithHint(failure.InvalidInput(err), hintFixOverlays)
	}
	return r.CompleteSyncOptions(t, objects)
}

func (d TopologyFile) replicaSourceLines() map[string]string {
	out := map[string]string{}
	for cluster, line := range load.ReplicaCountLines(d.Data, d.File) {
		out[cluster] = fmt.Sprintf("%s:%d", d.File, line)
	}
	return out
}

// resolveKustomizeBase locates spec.base as dir within root, a file system that also contains its dependencies. root is nil if the
// profile provides the manifests.
func (d TopologyFile) resolveKustomizeBase(allowedDirs []string) (root fs.FS, dir string, err error) {
	const field = "spec.base"
	base := d.Topology.Spec.Base
	if base == "" {
		return nil, "", nil
	}
	found := filepath.Join(filepath.Dir(d.File), base)
	root, dir, err = confinedfs.ReferencedDirFS(d.File, found, allowedDirs)
	var info fs.FileInfo
	if err == nil {
		info, err = fs.Stat(root, dir)
	}
	p := regions.Problem{
		Severity: regions.SeverityError, Code: load.CodeMissingBase, Path: field, Line: load.LineOfPath(d.Data, d.File, field),
		Hint: "set spec.base to the path of your kustomize directory, relative to the topology file",
	}
	what := ""
	outside, isOutside := errors.AsType[confinedfs.OutsideWorkTreeError](err)
	switch {
	case isOutside:
		what, p.Code = outside.Error(), load.CodeInvalidBase
		p.Hint = "copy the directory into the git work tree, or add it as a git submodule. To use the directory where it is, pass " +
			"--also-read DIRECTORY"
	case errors.Is(err, fs.ErrNotExist):
		what = "does not exist"
	case err != nil:
		what = "cannot be read: " + err.Error()
	case !info.IsDir():
		what = "is not a directory"
	default:
		return root, dir, nil
	}
	p.Message = fmt.Sprintf("base %q %s (resolved to %s)", base, what, found)
	return nil, "", InvalidTopologyError{d.File, regions.Problems{p}}
}

// buildOverlays builds every overlay and returns the problems of all clusters.
func (d *Deployment) buildOverlays() error {
	d.Desired = map[string][]map[string]any{}
	checker := &patchChecker{Deployment: d, faultyPaths: map[string]bool{}}
	var problems *multierror.Error
	dirs := lists.Map(d.Rendering.Overlays, func(overlay kustomize.Overlay) string { return overlay.Dir })
	for i, built := range build.AllObjects(d.Rendering.Files, dirs) {
		overlay := d.Rendering.Overlays[i]
		objects, err := d.validateOverlay(overlay, built)
		if err != nil {
			if !checker.findFaultyPatches(overlay.Cluster) {
				problems = multierror.Append(problems, err)
			}
			continue
		}
		d.Desired[overlay.Cluster] = objects
	}
	if err := problems.ErrorOrNil(); err != nil {
		return failure.WithHint(failure.InvalidInput(err), hintFixOverlays)
	}
	if err := checker.checkPatchedOverlays(); err != nil {
		return err
	}
	d.checkManifests()
	return nil
}

// validateOverlay returns an overlay's objects if they match the topology of its cluster.
func (d *Deployment) validateOverlay(overlay kustomize.Overlay, built build.Built) ([]map[string]any, error) {
	if built.Err != nil {
		return nil, fmt.Errorf("cluster %s: %w", overlay.Cluster, built.Err)
	}
	cluster, known := d.Topology.ClusterByName(overlay.Cluster)
	if !known {
		return nil, errors.New("internal error: found an overlay for unknown cluster \"" + overlay.Cluster + "\". Report this bug in " +
			"quorate")
	}
	if err := kustomize.CheckPools(d.Topology, d.Profile, cluster, built.Objects); err != nil {
		return nil, err
	}
	return built.Objects, nil
}

// GoverningServices maps each pool of a cluster to its governing Service.
func (d *Deployment) GoverningServices(cluster string) map[string]string {
	out := map[string]string{}
	maps.Copy(out, d.removedClusterServices[cluster])
	for _, object := range d.Desired[cluster] {
		if !regions.IsKind(object, "StatefulSet") {
			continue
		}
		metadata, _ := object["metadata"].(map[string]any)
		spec, _ := object["spec"].(map[string]any)
		name, _ := metadata["name"].(string)
		service, _ := spec["serviceName"].(string)
		if name != "" && service != "" {
			out[name] = service
		}
	}
	return out
}

// ClusterNames returns the clusters in rollout order.
func (d *Deployment) ClusterNames() []string {
	return regions.ClusterNames(d.Topology)
}

// OfflinePlanInput returns the part of a plan's input that needs no cluster access.
func (d *Deployment) OfflinePlanInput() planner.Input { return d.OfflinePlanInputWith(planner.Input{}) }

// OfflinePlanInputWith is OfflinePlanInput merged with the given options.
func (d *Deployment) OfflinePlanInputWith(options planner.Input) planner.Input {
	options.Topology, options.Profile, options.Desired, options.ReplicasAt = d.Topology, d.Profile, d.Desired, d.ReplicaSourceLines
	options.CheckManifests, options.FindingSources = true, d.findingSources
	if at := slices.IndexFunc(d.findings, func(p regions.Problem) bool { return p.Code == load.CodePatchIndexShifted }); at >= 0 {
		options.ShiftedPatch = d.findings[at].Path
	}
	if d.Topology.Spec.EvictionWebhook != nil || d.Topology.HasSchedules() {
		if text, err := d.topologyFile.recordedText(); err == nil { // otherwise the run fails
			options.TopologyID = regions.TopologyID(text)
		}
	}
	return options
}
