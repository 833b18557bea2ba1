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

	"quorate.dev/quorate/cmd/internal/border"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Deployment is a topology with everything that can be derived from it offline.
type Deployment struct {
	File     string
	Topology *regions.Topology
	// Problems are warnings and notes about the topology and the built objects.
	Problems  regions.Problems
	Profile   kustomize.Profile
	Rendering kustomize.Rendering
	Desired   map[string][]map[string]any // built objects, per cluster
	// LeftAlone lists the clusters of a rollback's topology that the current topology lacks. They are not changed.
	LeftAlone []string
	// Resized lists the replica counts of a rollback's topology that differ from the current ones, such as use1=3.
	Resized []string
	// ReplicasAt maps each cluster to the file:line of its replica count.
	ReplicasAt map[string]string

	// findings are the faults of the built objects, and findingSources the entries that cause them (checkManifests).
	findings       regions.Problems
	findingSources map[string]string

	read   Declaration
	render func(*regions.Topology) (kustomize.Rendering, error)
	// For removed clusters: contexts that override the recorded ones, and the governing Services by pool.
	contexts map[string]string
	services map[string]map[string]string
}

// Declaration holds the contents of a topology file, which is read only once because it may be a pipe.
type Declaration struct {
	File     string
	Data     []byte
	Topology *regions.Topology
	Problems regions.Problems
}

// Declare reads and validates the topology file. On failure, the result holds whatever could be read.
func (s *Session) Declare(ctx context.Context) (Declaration, error) {
	file := s.File
	data, err := ReadFile(ctx, file, s.AlsoRead...)
	if err != nil {
		return Declaration{File: file}, err
	}
	return Parse(data, file)
}

// Parse parses and validates a topology.
func Parse(data []byte, file string) (Declaration, error) {
	t, problems := regions.Parse(data, file)
	d := Declaration{file, data, t, problems}
	if len(problems.Errors()) > 0 {
		return d, InvalidTopology{file, problems}
	}
	return d, nil
}

// Load reads the topology file and builds every cluster's objects.
func (s *Session) Load(ctx context.Context) (*Deployment, error) {
	read, err := s.Declare(ctx)
	if err != nil {
		return nil, err
	}
	return s.Build(read)
}

// Build builds every cluster's objects from a valid topology.
func (s *Session) Build(read Declaration) (*Deployment, error) {
	d, err := s.rendered(read)
	if err != nil {
		return nil, err
	}
	if err := d.build(); err != nil {
		return d, err
	}
	d.Problems = slices.Concat(d.Problems, s.inputWarnings(d), read.located(kustomize.CheckPitfalls(read.Topology, d.Desired)), d.findings)
	return d, nil
}

// rendered renders every cluster's overlay without building it.
func (s *Session) rendered(read Declaration) (*Deployment, error) {
	t := read.Topology
	root, dir, err := read.base(s.AlsoRead)
	if err != nil {
		return nil, err
	}
	d := &Deployment{File: read.File, Topology: t, Problems: read.Problems, ReplicasAt: read.replicasAt(), read: read}
	if d.Profile, err = kustomize.ProfileOf(t); err != nil {
		return nil, failure.Advise(failure.Invalid(fmt.Errorf("profile \"%s\": %w", t.Spec.Profile, err)), mendOverlays)
	}
	d.render = func(t *regions.Topology) (kustomize.Rendering, error) {
		r, err := kustomize.RenderWithin(t, d.Profile, root, dir)
		if err != nil {
			return r, failure.Advise(failure.Invalid(err), mendOverlays)
		}
		return r, read.addNamed(r, t)
	}
	d.Rendering, err = d.render(t)
	return d, err
}

func (d Declaration) replicasAt() map[string]string {
	out := map[string]string{}
	for cluster, line := range regions.ReplicaLines(d.Data, d.File) {
		out[cluster] = fmt.Sprintf("%s:%d", d.File, line)
	}
	return out
}

// base locates spec.base as dir within root, a file system that also contains its dependencies. root is nil if the profile provides the
// manifests.
func (d Declaration) base(also []string) (root fs.FS, dir string, err error) {
	const field = "spec.base"
	base := d.Topology.Spec.Base
	if base == "" {
		return nil, "", nil
	}
	found := filepath.Join(filepath.Dir(d.File), base)
	root, dir, err = border.Ground(d.File, found, also)
	var info fs.FileInfo
	if err == nil {
		info, err = fs.Stat(root, dir)
	}
	p := regions.Problem{
		Severity: regions.SeverityError, Code: regions.CodeMissingBase, Path: field, Line: regions.LineOf(d.Data, d.File, field),
		Hint: "set spec.base to the path of your kustomize directory, relative to the topology file",
	}
	what := ""
	outside, isOutside := errors.AsType[border.Outside](err)
	switch {
	case isOutside:
		what, p.Code = outside.Error(), regions.CodeInvalidBase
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
	return nil, "", InvalidTopology{d.File, regions.Problems{p}}
}

// build builds every overlay and returns the problems of all clusters.
func (d *Deployment) build() error {
	d.Desired = map[string][]map[string]any{}
	added := &additions{Deployment: d, blamed: map[string]bool{}}
	var problems *multierror.Error
	dirs := make([]string, len(d.Rendering.Overlays))
	for i, overlay := range d.Rendering.Overlays {
		dirs[i] = overlay.Dir
	}
	for i, built := range build.All(d.Rendering.Files, dirs) {
		overlay := d.Rendering.Overlays[i]
		objects, err := d.checked(overlay, built)
		if err != nil {
			if !added.blame(overlay.Cluster) {
				problems = multierror.Append(problems, err)
			}
			continue
		}
		d.Desired[overlay.Cluster] = objects
	}
	if err := problems.ErrorOrNil(); err != nil {
		return failure.Advise(failure.Invalid(err), mendOverlays)
	}
	if err := added.check(); err != nil {
		return err
	}
	d.checkManifests()
	return nil
}

// checked returns an overlay's objects if they match the topology of its cluster.
func (d *Deployment) checked(overlay kustomize.Overlay, built build.Built) ([]map[string]any, error) {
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

// Services maps each pool of a cluster to its governing Service.
func (d *Deployment) Services(cluster string) map[string]string {
	out := map[string]string{}
	maps.Copy(out, d.services[cluster])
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

// Names returns the clusters in rollout order.
func (d *Deployment) Names() []string {
	return regions.ClusterNames(d.Topology)
}

// Wanted returns the part of a plan's input that needs no cluster access.
func (d *Deployment) Wanted() planner.Input { return d.WantedWith(planner.Input{}) }

// WantedWith is DesiredInput merged with the given options.
func (d *Deployment) WantedWith(given planner.Input) planner.Input {
	given.Topology, given.Profile, given.Desired, given.ReplicasAt = d.Topology, d.Profile, d.Desired, d.ReplicasAt
	given.CheckManifests, given.FindingSources = true, d.findingSources
	return given
}
