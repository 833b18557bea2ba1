// Package jobfiles collects the files from which a scheduled Job loads its topology. Start with [Pack], which proves that they suffice by
// building the deployment from them alone.
package jobfiles

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"strings"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
)

// HintUseImage is the next step for a topology that a ConfigMap cannot carry.
const HintUseImage = "build an image from quorate's that contains the topology file and the files that it references, and pass --image " +
	"and --topology-in-image"

const (
	topologyFile = "topology.yaml"
	// subdir holds a bundle of several files. The kubelet makes every top-level entry of a volume a symlink, and a kustomize base cannot
	// contain symlinks to directories.
	subdir = "files"
)

// Bundle is the content of a Job's ConfigMap volume.
type Bundle struct {
	// Files are keyed by their slash-separated path in the volume.
	Files map[string][]byte
	// Topology is the path of the topology file.
	Topology string
}

// Pack returns the topology and the files that its overlays use. d must have been built from parsed. It fails if one of the files contains
// a secret, or if they do not build the same objects.
func Pack(parsed session.TopologyFile, d *session.Deployment) (Bundle, error) {
	files, name := referencedFiles(d), topologyFile
	for hasPath(files, name) {
		name = "_" + name
	}
	stripComments(files, d)
	files[name] = withoutComments(parsed)
	if err := rejectSecrets(files, d); err != nil {
		return Bundle{}, err
	}
	if len(files) == 1 {
		return Bundle{Files: files, Topology: name}, nil
	}
	dir, err := topologyDirFor(files, parsed.File)
	if err != nil {
		return Bundle{}, err
	}
	b := Bundle{Files: map[string][]byte{}, Topology: path.Join(dir, name)}
	for file, data := range files {
		b.Files[path.Join(dir, file)] = data
	}
	if err := b.verify(d); err != nil {
		// Not wrapped: its type and hint are about files that the user does not have.
		return Bundle{}, failure.WithHint(failure.InvalidInput(fmt.Errorf("cannot build %s from the files that the Job's ConfigMap would "+
			"contain: %s", parsed.File, err.Error())), HintUseImage)
	}
	return b, nil
}

// hasPath reports whether name is a file or a directory.
func hasPath(files map[string][]byte, name string) bool {
	for file := range files {
		if file == name || strings.HasPrefix(file, name+"/") {
			return true
		}
	}
	return false
}

// topologyDirFor returns the topology's directory in the volume. It repeats as many of its real parents as paths such as ../../base need.
func topologyDirFor(files map[string][]byte, topology string) (string, error) {
	levels := 0
	for file := range files {
		levels = max(levels, (len(file)-len(trimParents(file)))/len("../"))
	}
	parent, err := filepath.Abs(filepath.Dir(topology))
	if err != nil {
		return "", fmt.Errorf("cannot locate %s: %w", topology, err)
	}
	dir := ""
	for range levels {
		name := filepath.Base(parent)
		if !filepath.IsLocal(name) { // the root directory
			name = "_"
		}
		dir, parent = path.Join(name, dir), filepath.Dir(parent)
	}
	return path.Join(subdir, dir), nil
}

func trimParents(file string) string {
	for strings.HasPrefix(file, "../") {
		file = file[len("../"):]
	}
	return file
}

// verify loads the deployment as the Job will, from a directory that contains only the bundle.
func (b Bundle) verify(want *session.Deployment) (err error) {
	dir, err := os.MkdirTemp("", "quorate-schedule-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	for name, data := range b.Files {
		file := filepath.Join(dir, filepath.FromSlash(name))
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, data, 0o600)); err != nil {
			return err
		}
	}
	parsed, err := session.ParseTopology(b.Files[b.Topology], filepath.Join(dir, filepath.FromSlash(b.Topology)))
	if err != nil {
		return err
	}
	got, err := new(session.Session).BuildDeployment(parsed)
	if err != nil {
		return err
	}
	if source := want.Topology.ProfileSource; source != nil && got.Topology.ProfileSource.Digest != source.Digest {
		return errors.New("the profile's digest differs")
	}
	for _, cluster := range want.ClusterNames() {
		if !reflect.DeepEqual(got.Desired[cluster], want.Desired[cluster]) {
			return fmt.Errorf("the objects of cluster %s differ", cluster)
		}
	}
	return nil
}
