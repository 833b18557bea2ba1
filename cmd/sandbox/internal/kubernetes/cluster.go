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
	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// ContainerdSocket is the path of containerd's socket inside a node.
const ContainerdSocket = "/run/containerd/containerd.sock"

// Base names of the certificate files that other packages use.
const (
	AdminCertName   = "admin"   // the cluster administrator's client certificate
	KubeletCertName = "kubelet" // the simulator's serving certificate for a cluster's nodes
)

//go:embed templates
var configTemplates embed.FS

// Cluster holds the inputs for rendering the configuration of one cluster.
type Cluster struct {
	Sandbox       *state.Spec
	Index         int // in Sandbox.Clusters
	Dir           state.Dir
	Binaries      binaries.Set
	Layout        hosts.Layout
	PodCgroupRoot func(host string) string
}

func (c Cluster) clusterSpec() state.Cluster  { return c.Sandbox.Clusters[c.Index] }
func (c Cluster) addressPlan() addresses.Plan { return c.Layout.Plan }

// APIServerURL returns the API server's URL, which is reachable from all emulated hosts and from this machine.
func (c Cluster) APIServerURL() string {
	return "https://" + netip.AddrPortFrom(c.addressPlan().ControlPlaneIP(c.Index), 6443).String()
}

func (c Cluster) credentialsDir() string { return c.Dir.CredentialsDir(c.clusterSpec().Name) }

func (c Cluster) hostConfigDir(host string) string { return filepath.Join(c.Dir.HostDir(host), "etc") }

func (c Cluster) nodeHosts() []hosts.Host {
	var nodes []hosts.Host
	for _, host := range c.Layout.HostsOnPartitionSide(c.clusterSpec().Name) {
		if host.Kind == hosts.Node {
			nodes = append(nodes, host)
		}
	}
	return nodes
}

// CertificateSubjects returns the subjects of all certificates that the cluster needs.
func (c Cluster) CertificateSubjects() []credentials.Subject {
	subjects := append(ControlPlaneCertSubjects(credentials.Subject{
		IPAddresses: []netip.Addr{
			netip.AddrFrom4([4]byte{127, 0, 0, 1}), c.addressPlan().ControlPlaneIP(c.Index),
			c.addressPlan().APIServiceIP(c.Index),
		},
	}),
		credentials.Subject{File: "controller-manager", User: "system:kube-controller-manager"},
		credentials.Subject{File: "kube-proxy", User: "system:kube-proxy"},
	)
	if c.Sandbox.NetworkPolicies {
		subjects = append(subjects, credentials.Subject{File: "kube-router", User: "kube-router"})
	}
	for _, node := range c.nodeHosts() {
		subjects = append(subjects,
			credentials.Subject{File: node.Name, User: "system:node:" + node.Name, Group: "system:nodes"},
			credentials.Subject{
				File: node.Name + "-server", User: "system:node:" + node.Name, Group: "system:nodes",
				DNSNames: []string{node.Name}, IPAddresses: []netip.Addr{node.Address},
			},
		)
	}
	return subjects
}

// RenderBootstrapManifests returns the cluster's initial objects as YAML documents.
func (c Cluster) RenderBootstrapManifests() ([]byte, error) {
	loadBalancerDNS := ""
	if c.Sandbox.LoadBalancer == state.LoadBalancerSimulated {
		loadBalancerDNS = c.addressPlan().LoadBalancerHostIP().String()
	}
	documents, err := renderTemplate("cluster.yaml", map[string]any{
		"Sandbox": strconv.Quote(c.Sandbox.Name), "Cluster": strconv.Quote(c.clusterSpec().Name),
		"Region": strconv.Quote(c.clusterSpec().Region),
		"Nodes":  c.nodeHosts(), "Plan": c.addressPlan(), "Policies": c.Sandbox.NetworkPolicies,
		"DNS":             c.addressPlan().DNSServiceIP(c.Index),
		"DNSImage":        binaries.CoreDNSImage,
		"LoadBalancerDNS": loadBalancerDNS, "LoadBalancerZone": state.LoadBalancerDNSZone,
	})
	if err != nil || c.Sandbox.LoadBalancer != state.LoadBalancerMetalLB {
		return documents, err
	}
	metalLB, err := c.renderMetalLBManifests()
	return append(documents, metalLB...), err
}

// renderMetalLBManifests returns MetalLB's CRDs, its workloads and the cluster's address pool.
func (c Cluster) renderMetalLBManifests() ([]byte, error) {
	crds, err := binaries.ReadMetalLBCRDs(binaries.Set{Dir: c.Sandbox.MetalLBDir})
	if err != nil {
		return nil, err
	}
	workloads, err := renderTemplate("metallb.yaml", map[string]any{
		"Image": binaries.MetalLBImage, "Addresses": c.addressPlan().LoadBalancerCIDR(c.Index),
	})
	return append(crds, workloads...), err
}

// cidrsForAllIPFamilies returns the network as a comma-separated list of CIDRs, one per IP family of the sandbox.
func (c Cluster) cidrsForAllIPFamilies(network netip.Prefix) string {
	return joinWithCommas(c.addressPlan().Networks(network))
}

func joinWithCommas[T fmt.Stringer](all []T) string {
	texts := make([]string, len(all))
	for i, one := range all {
		texts[i] = one.String()
	}
	return strings.Join(texts, ",")
}

// parseFeatureGates parses the Name=bool,… flag syntax, for components that read feature gates from a file.
// parseFeatureGates returns the gates of the node components.
func (c Cluster) parseFeatureGates() (map[string]bool, error) {
	gates := map[string]bool{}
	if strings.HasPrefix(c.Sandbox.PrebuiltVersion, "v1.34.") {
		gates["KubeletCrashLoopBackOffMax"] = true // for crashLoopBackOff in kubelet.yaml; on by default since 1.35
	}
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

func renderTemplate(name string, data any) ([]byte, error) {
	parsed, err := template.New(name).Option("missingkey=error").ParseFS(configTemplates, "templates/"+name)
	if err != nil {
		return nil, fmt.Errorf("parse the template %s: %w", name, err)
	}
	var out bytes.Buffer
	if err := parsed.Execute(&out, data); err != nil {
		return nil, fmt.Errorf("render %s: %w", name, err)
	}
	return out.Bytes(), nil
}
