package kustomize

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/regions"
)

// SeedSlots is the number of seed DNS names, join-0 … join-4. They are reassigned when regions are added or removed.
const SeedSlots = 5

// Rendering is a topology rendered as kustomize directories.
type Rendering struct {
	// Files are keyed by slash-separated path, such as base/kustomization.yaml.
	Files map[string][]byte
	// Overlays are in topology order.
	Overlays []Overlay
}

// Overlay is the kustomize directory of one cluster.
type Overlay struct {
	Cluster string
	Dir     string // such as overlays/use1
}

// Render returns the kustomize directories of a topology that regions.Parse accepted. base is the directory of spec.base, or nil if that
// is unset. The output is deterministic.
//
// The error lists every unsupported or ineffective setting, with its field path or its file and line.
func Render(t *regions.Topology, p Profile, base fs.FS) (Rendering, error) {
	return RenderWithin(t, p, base, ".")
}

// RenderWithin is Render for a user base at dir in root. The base may include other directories of root, such as ../../base. Each is read
// through fs.Sub, and symlinks are only followed within it.
func RenderWithin(t *regions.Topology, p Profile, root fs.FS, dir string) (Rendering, error) {
	p, err := p.overBase(t)
	if err != nil {
		return Rendering{}, err
	}
	if err := renderable(t, p, root); err != nil {
		return Rendering{}, fmt.Errorf("cannot render deployment %s: %w", t.Metadata.Name, err)
	}
	r := Rendering{Files: map[string][]byte{}}
	var own userBase
	if p.BringsManifests() {
		err = renderBase(r.Files, t, p)
		if err == nil && t.NameServerInCluster() != nil {
			own.services, err = renderedServices(r.Files, t)
		}
	} else if own, err = readUserBase(root, dir); err == nil {
		own.copyInto(r.Files)
	}
	if err != nil {
		return Rendering{}, fmt.Errorf("cannot render the base of deployment %s: %w", t.Metadata.Name, err)
	}
	if err := renderOverlays(&r, t, p, own); err != nil {
		return Rendering{}, fmt.Errorf("cannot render deployment %s: %w", t.Metadata.Name, err)
	}
	renderFounding(r.Files, t, p)
	return r, nil
}

// renderBase writes the profile's shared base.
func renderBase(files map[string][]byte, t *regions.Topology, p Profile) error {
	v := baseValues(t, p)
	if err := expandTemplates(files, p.manifests, "base", "base", v); err != nil || !v.PerZone {
		return err
	}
	return moveStatefulSet(files, v)
}

func renderOverlays(r *Rendering, t *regions.Topology, p Profile, own userBase) error {
	templates, err := readTemplates(p.manifests, "overlay")
	if err != nil {
		return err
	}
	base := baseValues(t, p)
	var all *multierror.Error
	for _, region := range t.Spec.Regions {
		for _, c := range region.Clusters {
			v := overlayValues(base, t, p, region, c)
			if !p.BringsManifests() {
				if problems := inCluster(c, own.complete(&v, t, c)); problems.ErrorOrNil() != nil {
					all = multierror.Append(all, problems)
					continue
				}
			}
			if v.layers, err = layersOf(t, c, !p.BringsManifests()); err != nil {
				return err
			}
			o := Overlay{Cluster: c.Name, Dir: path.Join("overlays", c.Name)}
			v.services = own.services
			if err := renderOverlay(r.Files, o.Dir, templates, t, p, c, v); err != nil {
				all = multierror.Append(all, fmt.Errorf("cluster %s: %w", c.Name, err))
			}
			r.Overlays = append(r.Overlays, o)
		}
	}
	if own.hasNamespace {
		for _, o := range r.Overlays {
			delete(r.Files, path.Join(o.Dir, "namespace.yaml"))
		}
	}
	return asError(all)
}

// policyFile is only included in an overlay if the topology sets spec.networkPolicy.
const policyFile = "networkpolicy.yaml"

// issuedFile is only included in an overlay if cert-manager issues the certificates.
const issuedFile = "certificates.yaml"

func renderOverlay(
	files map[string][]byte, dir string, templates templates, t *regions.Topology, p Profile, c regions.Cluster, v values,
) error {
	if err := templates.expand(files, dir, v); err != nil {
		return err
	}
	if err := renderSpread(files, dir, p, v); err != nil {
		return err
	}
	if !v.Policy {
		delete(files, path.Join(dir, policyFile))
	}
	if v.Issuer.Name == "" {
		delete(files, path.Join(dir, issuedFile))
	}
	if v.PerZone {
		if err := renderZones(files, p, dir, v); err != nil {
			return err
		}
	}
	if err := v.separateOwn(files, dir, v); err != nil || !v.Authority {
		return err
	}
	return renderNameServer(files, dir, t, c, v.services)
}

func renderable(t *regions.Topology, p Profile, base fs.FS) error {
	problems := userBaseProblems
	if p.BringsManifests() {
		problems = ownManifestProblems
	}
	var all *multierror.Error
	all = multierror.Append(all, problems(t, base)...)
	if m := t.Spec.Network.Mode; m != "" && m != "flat" {
		all = multierror.Append(all, fmt.Errorf("spec.network.mode: %q is not supported yet; use \"flat\"", m))
	}
	return asError(all)
}

func ownManifestProblems(t *regions.Topology, base fs.FS) []error {
	var errs []error
	s := t.Spec
	if base != nil || s.Base != "" {
		errs = append(errs, fmt.Errorf("spec.base: profile \"%s\" only supports its built-in manifests. To use your own manifests, set "+
			"`spec.profile: generic`", s.Profile))
	}
	// An unsupported TLS mode would otherwise be rendered as plaintext.
	if s.TLS.Mode != "disabled" && !t.Secure() {
		errs = append(errs, fmt.Errorf("spec.tls.mode: %q is not supported yet. Use \"%s\" for TLS, or \"disabled\" to run without TLS",
			s.TLS.Mode, regions.TLSBuiltin))
	}
	if z := s.Locality.Zone; z != "podLabel" && z != "none" && !t.SetPerZone() {
		errs = append(errs, fmt.Errorf("spec.locality.zone: unknown value %q", z))
	}
	errs = append(errs, zonesProblem(t)...)
	for _, field := range [][2]string{
		{"spec.image", s.Image},
		{"spec.dns.zone", s.DNS.Zone},
		{"spec.storage.size", s.Storage.Size},
	} {
		if field[1] == "" {
			errs = append(errs, errors.New(field[0]+" is missing"))
		}
	}
	for _, c := range t.OrderedClusters() {
		if t.StorageOf(c).ClassName == "" {
			errs = append(errs, fmt.Errorf("spec.storage.className is missing, and cluster %s does not set its own StorageClass", c.Name))
		}
	}
	// The name is also used for a Service, which must start with a letter (RFC 1035).
	if n := t.Metadata.Name; n == "" || n[0] < 'a' || n[0] > 'z' {
		errs = append(errs, fmt.Errorf("metadata.name: %q must start with a letter, because it is also used as a Service name", n))
	}
	return errs
}

// userBaseProblems requires a base, and rejects topology fields that a user base would make ineffective.
func userBaseProblems(t *regions.Topology, base fs.FS) []error {
	var errs []error
	s := t.Spec
	switch {
	case base == nil && s.Base != "":
		errs = append(errs, fmt.Errorf("spec.base: directory \"%s\" not found", s.Base))
	case base == nil:
		errs = append(errs, fmt.Errorf("spec.base is missing, and profile \"%s\" has no built-in manifests. Set spec.base to your "+
			"kustomize directory", s.Profile))
	}
	ignored := func(field string, set bool) {
		if set {
			errs = append(errs, fmt.Errorf("%s has no effect with profile \"%s\" and your own manifests. Remove the field from the "+
				"topology, and configure the setting in the manifests in spec.base", field, s.Profile))
		}
	}
	ignored("spec.storage", s.Storage != regions.Storage{})
	ignored("spec.resources", len(s.Resources.Requests)+len(s.Resources.Limits) > 0)
	return errs
}

// zoneName returns the DNS zone in lower case, without the trailing dot.
func zoneName(t *regions.Topology) string {
	return strings.ToLower(strings.TrimSuffix(t.Spec.DNS.Zone, "."))
}
