package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/planner"
)

// printServerManifests prints the in-cluster DNS server's manifests from the overlay of one cluster, or of all clusters if cluster is
// empty.
func (a dnsServeCmd) printServerManifests(ctx context.Context, cluster string) error {
	if a.wantsJSON() {
		return failure.WithHint(failure.InvalidInput(errors.New("--manifests prints YAML, not JSON")), "remove --output json")
	}
	d, err := a.session.LoadOverlay(ctx, cluster)
	if err != nil {
		return err
	}
	if d.Topology.InClusterDNSServer() == nil {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("%s does not configure in-cluster DNS servers", d.File)),
			"set spec.dns.publish.serve.inCluster in the topology")
	}
	overlays := d.Rendering.Overlays
	if cluster != "" {
		overlays = slices.DeleteFunc(slices.Clone(overlays), func(o kustomize.Overlay) bool { return o.Cluster != cluster })
		if len(overlays) == 0 {
			return failure.WithHint(failure.InvalidInput(unknownClusterError("--cluster", cluster, d)),
				"specify one of the available clusters")
		}
	}
	var out bytes.Buffer // buffered, so that an error prints no partial output
	for i, overlay := range overlays {
		text, err := patchedServerManifests(d, overlay)
		if err != nil {
			return fmt.Errorf("cannot build the DNS server manifests for cluster %s: %w", overlay.Cluster, err)
		}
		if i > 0 {
			out.WriteString("---\n")
		}
		fmt.Fprintf(&out, "# cluster %s\n%s", overlay.Cluster, text)
	}
	if _, err := a.dataOut.Write(out.Bytes()); err != nil {
		return fmt.Errorf("cannot print the manifests: %w", err)
	}
	return nil
}

// patchedServerManifests returns the objects of the DNS server's directory as the whole overlay builds them, with the topology's patches.
func patchedServerManifests(d *session.Deployment, overlay kustomize.Overlay) ([]byte, error) {
	plain := build.All(d.Rendering.Files, []string{overlay.NameServerDir()})[0]
	if plain.Err != nil || len(d.Topology.CustomizationsOf(overlay.Cluster)) == 0 {
		return plain.YAML, plain.Err
	}
	var documents [][]byte
	for _, object := range d.Desired[overlay.Cluster] {
		ref := planner.RefOf(object)
		if !slices.ContainsFunc(plain.Objects, func(own map[string]any) bool { return planner.RefOf(own) == ref }) {
			continue
		}
		text, err := yaml.Marshal(object)
		if err != nil {
			return nil, err
		}
		documents = append(documents, text)
	}
	return bytes.Join(documents, []byte("---\n")), nil
}
