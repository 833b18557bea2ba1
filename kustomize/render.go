package kustomize

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize/scripts"
	"quorate.dev/quorate/regions"
)

// SeedCount is the number of seed DNS names, join-0 … join-4. They are reassigned when regions are added or removed.
const SeedCount = 5

// Rendering is a topology rendered as kustomize directories.
type Rendering struct {
	// Files are keyed by slash-separated path, such as base/kustomization.yaml.
	Files map[string][]byte
	// Overlays are in topology order.
	Overlays []Overlay
	// Umask has the permissions that one of the user's files lacks. kustomize can copy a value from any file to any object, so it applies
	// to all files.
	Umask fs.FileMode
	// componentDepth is how many directories the components reach above the topology's.
	componentDepth int
}

// Overlay is the kustomize directory of one cluster.
type Overlay struct {
	Cluster string
	Dir     string // such as overlays/use1
}

// Render returns the kustomize directories of a topology that load.Parse accepted. base is the directory of spec.base, or nil if that
// is unset. The output is deterministic. Complete it with [Rendering.AddIdentity] and [Rendering.CompleteSyncOptions].
//
// The error lists every unsupported or ineffective setting, with its field path or its file and line.
func Render(t *regions.Topology, p profiles.Profile, base fs.FS) (Rendering, error) {
	return RenderWithin(t, p, base, ".")
}

// RenderWithin is Render for a user base at dir in root. The base may include other directories of root, such as ../../base. Each is read
// through fs.Sub, and symlinks are only followed within it.
func RenderWithin(t *regions.Topology, p profiles.Profile, root fs.FS, dir string) (Rendering, error) {
	if t.Spec.Base != "" || !p.HasBuiltinManifests() {
		p = p.WithGenericTemplates()
	}
	if err := validateRenderable(t, p, root); err != nil {
		return Rendering{}, fmt.Errorf("cannot render deployment %s: %w", t.Metadata.Name, err)
	}
	r := Rendering{Files: map[string][]byte{}}
	var userManifests userBase
	var err error
	if p.HasBuiltinManifests() {
		err = renderBase(r.Files, t, p)
		if err == nil && t.InClusterDNSServer() != nil {
			userManifests.services, err = profileGoverningServices(r.Files, t)
		}
	} else if userManifests, err = readUserBase(root, dir); err == nil {
		userManifests.copyInto(r.Files)
		r.Umask = userManifests.umask
	}
	if err != nil {
		return Rendering{}, fmt.Errorf("cannot render the base of deployment %s: %w", t.Metadata.Name, err)
	}
	scripts.UseEditedSources(r.Files)
	if err := renderOverlays(&r, t, p, userManifests); err != nil {
		return Rendering{}, fmt.Errorf("cannot render deployment %s: %w", t.Metadata.Name, err)
	}
	renderBootstrapFiles(r.Files, t, p)
	return r, r.addDeletionProtection(t)
}

// renderBase writes the profile's shared base.
func renderBase(files map[string][]byte, t *regions.Topology, p profiles.Profile) error {
	v := baseTemplateValues(t, p)
	err := errors.Join(renderTemplateDir(files, p.Templates(), "base", "base", v), scripts.RenderPacked(files, p.Templates(), "base"))
	if err != nil || !v.PerZone {
		return err
	}
	return moveStatefulSetToSubdir(files, v)
}

func renderOverlays(r *Rendering, t *regions.Topology, p profiles.Profile, userManifests userBase) error {
	templates, err := readTemplateDir(p.Templates(), "overlay")
	if err != nil {
		return err
	}
	base := baseTemplateValues(t, p)
	var all *multierror.Error
	for _, region := range t.Spec.Regions {
		for _, c := range region.Clusters {
			v := overlayTemplateValues(base, t, p, region, c)
			if !p.HasBuiltinManifests() {
				if problems := prefixWithCluster(c, userManifests.fillOverlayValues(&v, t, c)); problems.ErrorOrNil() != nil {
					all = multierror.Append(all, problems)
					continue
				}
			}
			if v.overlayLayers, err = buildOverlayLayers(t, c, v, !p.HasBuiltinManifests()); err != nil {
				return err
			}
			o := Overlay{Cluster: c.Name, Dir: path.Join("overlays", c.Name)}
			v.governingServices = userManifests.services
			if err := renderOverlay(r.Files, o.Dir, templates, t, p, c, v); err != nil {
				all = multierror.Append(all, fmt.Errorf("cluster %s: %w", c.Name, err))
			}
			r.Overlays = append(r.Overlays, o)
		}
	}
	if userManifests.hasNamespace {
		for _, o := range r.Overlays {
			delete(r.Files, path.Join(o.Dir, "namespace.yaml"))
		}
	}
	return asError(all)
}

// networkPolicyFile is only included in an overlay if the topology sets spec.networkPolicy.
const networkPolicyFile = "networkpolicy.yaml"

// certificatesFile is only included in an overlay if cert-manager issues the certificates.
const certificatesFile = "certificates.yaml"

func renderOverlay(
	files map[string][]byte, dir string, templates templateList, t *regions.Topology, p profiles.Profile, c regions.Cluster,
	v templateValues,
) error {
	if err := templates.renderInto(files, dir, v); err != nil {
		return err
	}
	if err := renderRegionExpansionPatch(files, dir, p, v); err != nil {
		return err
	}
	if err := renderIdentityConfigMap(files, dir, t, c); err != nil {
		return err
	}
	if err := errors.Join(renderEndpoints(files, dir, p, v), renderReadReplicas(files, dir, p, v),
		renderEvictionWebhook(files, dir, t, p, c), renderSchedules(files, dir, t, p, c)); err != nil {
		return err
	}
	if !v.Policy {
		delete(files, path.Join(dir, networkPolicyFile))
	}
	if v.Issuer.Name == "" {
		delete(files, path.Join(dir, certificatesFile))
	}
	if v.PerZone {
		if err := renderZoneStatefulSets(files, p, dir, v); err != nil {
			return err
		}
	}
	if err := v.renderClusterComponent(files, dir, v); err != nil || !v.HasDNSServer {
		return err
	}
	return renderDNSServer(files, dir, t, c, v)
}

func validateRenderable(t *regions.Topology, p profiles.Profile, base fs.FS) error {
	problems := validateForUserBase
	if p.HasBuiltinManifests() {
		problems = validateForBuiltinManifests
	}
	var all *multierror.Error
	all = multierror.Append(all, problems(t, base)...)
	if m := t.Spec.Network.Mode; m != "" && m != regions.NetworkFlat && !t.UsesLoadBalancers() && !t.UsesHostNetwork() {
		all = multierror.Append(all, fmt.Errorf("spec.network.mode cannot be %q; use flat, loadBalancer or hostNetwork", m))
	}
	return asError(all)
}

func validateForBuiltinManifests(t *regions.Topology, base fs.FS) []error {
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
	if z := s.Locality.Zone; z != "podLabel" && z != "none" && !t.HasStatefulSetPerZone() {
		errs = append(errs, fmt.Errorf("spec.locality.zone: unknown value %q", z))
	}
	errs = append(errs, validateClusterZones(t)...)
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

// validateForUserBase requires a base, and rejects topology fields that a user base would make ineffective.
func validateForUserBase(t *regions.Topology, base fs.FS) []error {
	var errs []error
	s := t.Spec
	switch {
	case base == nil && s.Base != "":
		errs = append(errs, fmt.Errorf("spec.base: directory \"%s\" not found", s.Base))
	case base == nil:
		errs = append(errs, fmt.Errorf("spec.base is missing, and profile \"%s\" has no built-in manifests. Set spec.base to your "+
			"kustomize directory", s.Profile))
	}
	ignored := func(field string, isSet bool) {
		if isSet {
			errs = append(errs, fmt.Errorf("%s has no effect with profile \"%s\" and your own manifests. Remove the field from the "+
				"topology, and configure the setting in the manifests in spec.base", field, s.Profile))
		}
	}
	ignored("spec.storage", s.Storage != regions.Storage{})
	ignored("spec.resources", len(s.Resources.Requests)+len(s.Resources.Limits) > 0)
	return errs
}

// normalizedDNSZone returns the DNS zone in lower case, without the trailing dot.
func normalizedDNSZone(t *regions.Topology) string {
	return strings.ToLower(strings.TrimSuffix(t.Spec.DNS.Zone, "."))
}
