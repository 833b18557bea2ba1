package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/discover"
)

// generateExample implements --example. It neither reads the kubeconfig nor prompts.
func (a initCmd) generateExample(ctx context.Context, f initOptions, profile profiles.Profile) error {
	if invalid := describeInvalidAnswer("metadata.name", f.Name); invalid != "" {
		return failure.InvalidInput(errors.New("--name: " + invalid))
	}
	named := f.Name != ""
	f.Name = cmp.Or(f.Name, "db")
	f.Zone = cmp.Or(f.Zone, f.Name+".db.internal")
	if !f.registrySet && len(f.DNSServers) == 0 {
		f.Registry = "registry.example.com"
	}
	if err := a.resolveRegistry(ctx, &f); err != nil {
		return err
	}
	proposal := discover.ProposeExample(f.Choices)
	contexts := lists.Map(proposal.Clusters, func(c discover.ProposedCluster) string { return c.Context })
	if err := f.checkReplicaContexts(contexts); err != nil {
		return err
	}
	invalidBase := slices.ContainsFunc(proposal.Problems.Errors(), func(p regions.Problem) bool { return p.Path == "spec.base" })
	if !profile.HasBuiltinManifests() && !invalidBase {
		if err := a.ensureExampleBase(f, named); err != nil {
			return err
		}
	}
	return a.writeTopology(f, proposal)
}

// ensureExampleBase writes the profile's placeholder manifests to --base, unless that directory has the user's own. named is true if --name
// was passed.
func (a initCmd) ensureExampleBase(f initOptions, named bool) error {
	dir := filepath.Join(filepath.Dir(f.output), f.Base)
	shown, manifests := texts.SafeValue(dir), profiles.ExampleManifests(f.Profile, f.Name)
	entries, err := os.ReadDir(dir)
	hasOwnManifests := slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		if strings.HasPrefix(e.Name(), ".") {
			return false
		}
		return manifests[e.Name()] == nil || !e.Type().IsRegular() || !hasContent(filepath.Join(dir, e.Name()), manifests[e.Name()])
	})
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return failure.InvalidInput(fmt.Errorf("--base must be a readable directory: %w", err))
	case hasOwnManifests && !named:
		return failure.InvalidInput(fmt.Errorf("to use the existing manifests in directory %s, pass the name of their StatefulSet with "+
			"--name. To use another directory, pass --base", shown))
	case hasOwnManifests:
		fmt.Fprintf(a.err, "note: the example uses the existing manifests in directory %s\n", shown)
	case len(manifests) == 0:
		return failure.InvalidInput(fmt.Errorf("profile %s has no manifests, and directory %s is missing or empty. Pass your kustomize "+
			"directory with --base, relative to the topology file", texts.SafeValue(f.Profile), shown))
	case f.output == "-":
		fmt.Fprintf(a.err, "note: the example needs manifests in directory %s. To write placeholders, omit \"--output-file -\"\n", shown)
	default:
		return a.writeExampleManifests(dir, manifests)
	}
	return nil
}

// writeExampleManifests skips the files that an earlier run wrote.
func (a initCmd) writeExampleManifests(dir string, manifests map[string][]byte) error {
	if err := createDir(dir); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(manifests)) {
		if path := filepath.Join(dir, name); !hasContent(path, manifests[name]) {
			if err := createFileAtomically(path, manifests[name]); err != nil {
				return err
			}
		}
	}
	fmt.Fprintf(a.err, "note: wrote placeholder manifests to directory %s; adapt them to your database\n", texts.SafeValue(dir))
	return nil
}

func hasContent(path string, content []byte) bool {
	data, err := os.ReadFile(path)
	return err == nil && bytes.Equal(data, content)
}
