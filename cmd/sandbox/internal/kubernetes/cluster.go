// Package kubernetes renders the configuration of a cluster's components, but starts nothing. Start with ControlPlane, which both
// runtimes use. Cluster adds the node configuration and bootstrap manifests for the containers runtime.
package kubernetes

import (
	"bytes"
	"embed"
	"fmt"
	"net/netip"
	"path/filepath"
	"strconv"
	"strings"
	"text/template"

	"quorate.dev/quorate/cmd/sandbox/internal/addresses"
	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/credentials"
	"quorate.dev/quorate/cmd/sandbox/internal/places"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// Socket is the path of containerd's socket inside a node.
const Socket = "/run/containerd/containerd.sock"

// Base names of the certificate files that other packages use.
const (
	AdminFile   = "admin"   // the cluster administrator's client certificate
	KubeletFile = "kubelet" // the simulator's serving certificate for a cluster's nodes
)

//go:embed templates
var templates embed.FS

// Cluster holds the inputs for rendering the configuration of one cluster.
type Cluster struct {
	Sandbox  *state.Spec
	Index    int // in Sandbox.Clusters
	Dir      state.Dir
	Binaries binaries.Set
	Places   places.Map
	CgroupOf func(place string) string
}

func (c Cluster) spec() state.Cluster  { return c.Sandbox.Clusters[c.Index] }
func (c Cluster) plan() addresses.Plan { return c.Places.Plan }

// Server returns the API server's URL, which is reachable from all emulated hosts and from this machine.
func (c Cluster) Server() string {
	return "https://" + netip.AddrPortFrom(c.plan().ControlPlane(c.Index), 6443).String()
}

func (c Cluster) credentials() string { return c.Dir.Credentials(c.spec().Name) }

func (c Cluster) etc(place string) string { return filepath.Join(c.Dir.Place(place), "etc") }

func (c Cluster) nodes() []places.Place {
	var nodes []places.Place
	for _, place := range c.Places.Of(c.spec().Name) {
		if place.Kind == places.Node {
			nodes = append(nodes, place)
		}
	}
	return nodes
}

// Subjects returns the subjects of all certificates that the cluster needs.
func (c Cluster) Subjects() []credentials.Subject {
	subjects := append(ControlPlaneSubjects(credentials.Subject{
		Addresses: []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), c.plan().ControlPlane(c.Index), c.plan().APIService(c.Index)},
	}),
		credentials.Subject{File: "controller-manager", User: "system:kube-controller-manager"},
		credentials.Subject{File: "kube-proxy", User: "system:kube-proxy"},
	)
	if c.Sandbox.Policies {
		subjects = append(subjects, credentials.Subject{File: "kube-router", User: "kube-router"})
	}
	for _, node := range c.nodes() {
		subjects = append(subjects,
			credentials.Subject{File: node.Name, User: "system:node:" + node.Name, Group: "system:nodes"},
			credentials.Subject{
				File: node.Name + "-server", User: "system:node:" + node.Name, Group: "system:nodes",
				Names: []string{node.Name}, Addresses: []netip.Addr{node.Address},
			},
		)
	}
	return subjects
}

// Objects returns the cluster's initial objects as YAML documents.
func (c Cluster) Objects() ([]byte, error) {
	return render("cluster.yaml", map[string]any{
		"Sandbox": strconv.Quote(c.Sandbox.Name), "Cluster": strconv.Quote(c.spec().Name), "Region": strconv.Quote(c.spec().Region),
		"Nodes": c.nodes(), "Plan": c.plan(), "Policies": c.Sandbox.Policies, "DNS": c.plan().DNS(c.Index),
		"DNSImage": binaries.CoreDNSImage,
	})
}

// families returns the network as a comma-separated list of CIDRs, one per IP family of the sandbox.
func (c Cluster) families(network netip.Prefix) string {
	return joined(c.plan().Networks(network))
}

func joined[T fmt.Stringer](all []T) string {
	texts := make([]string, len(all))
	for i, one := range all {
		texts[i] = one.String()
	}
	return strings.Join(texts, ",")
}

// featureGates parses the Name=bool,… flag syntax, for components that read feature gates from a file.
func (c Cluster) featureGates() (map[string]bool, error) {
	gates := map[string]bool{}
	for pair := range strings.SplitSeq(c.Sandbox.FeatureGates, ",") {
		if pair == "" {
			continue
		}
		name, text, _ := strings.Cut(pair, "=")
		on, err := strconv.ParseBool(text)
		if err != nil {
			return nil, fmt.Errorf("feature gate %q: expected Name=true or Name=false", pair)
		}
		gates[name] = on
	}
	return gates, nil
}

func render(name string, data any) ([]byte, error) {
	parsed, err := template.New(name).Option("missingkey=error").ParseFS(templates, "templates/"+name)
	if err != nil {
		return nil, fmt.Errorf("parse the template %s: %w", name, err)
	}
	var out bytes.Buffer
	if err := parsed.Execute(&out, data); err != nil {
		return nil, fmt.Errorf("render %s: %w", name, err)
	}
	return out.Bytes(), nil
}
