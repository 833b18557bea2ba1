package load

import (
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// profileValidator checks spec.profile, and the fields that only some profiles support.
type profileValidator struct{ validator }

func (c profileValidator) validate() {
	s := c.t.Spec
	switch {
	case s.Profile == "":
		c.errorf("spec.profile", codeMissingProfile, "use one of: "+strings.Join(profiles.Names(), ", "), "spec.profile is missing")
	case !c.t.UsesProfileDirectory() && !slices.Contains(profiles.Names(), s.Profile):
		c.errorf("spec.profile", codeUnknownProfile, texts.SuggestName(s.Profile, profiles.Names())+directoryHint(s.Profile),
			"unknown profile %q", truncateForMessage(s.Profile))
	case !c.t.ProfileFacts().HasBuiltinManifests():
		c.validateProfileWithoutManifests()
	case s.Base != "" && c.t.ProfileFacts().Topology.UserBase:
		c.validateProfileWithBase()
	default:
		c.validateBuiltinProfile()
	}
	c.validateAdvertisedPattern()
	c.validateEnum("spec.dataChecks", s.DataChecks, dataCheckModes())
	if s.DataChecks == regions.DataChecksEnabled && !regions.SupportsDataChecks(s.Profile) {
		c.errorf("spec.dataChecks", codeNotForProfile, "remove dataChecks", "profile \"%s\" does not support dataChecks", s.Profile)
	}
	c.validateEnum("spec.scaleInProtection", s.ScaleInProtection, scaleInProtectionModes())
	c.validateEnum("spec.membership", s.Membership, membershipModes())
	if s.Membership != "" && !c.t.UsesMemberList() {
		c.errorf("spec.membership", codeNotForProfile, "remove spec.membership", "profile \"%s\" does not support spec.membership, "+
			"because its replicas start without a member list", s.Profile)
	}
	c.validateStartupState()
	c.validateRegionExpansion()
	c.validatePodSecurity()
	c.validateMinKubernetesVersion()
}

// directoryHint explains how to name a directory, unless the name looks like a misspelled built-in profile.
func directoryHint(profile string) string {
	if texts.ClosestName(profile, profiles.Names()) != "" {
		return ""
	}
	return "; or a directory that starts with ./"
}

// validatePodSecurity rejects the field with spec.base, whose manifests define the securityContext. The exception is OpenShift, where the
// DNS server pods still need it.
func (c profileValidator) validatePodSecurity() {
	const path = "spec.podSecurity"
	s := c.t.Spec
	c.validateEnum(path, s.PodSecurity, podSecurityModes())
	if s.Base != "" && (s.PodSecurity == regions.PodSecurityRestricted || s.PodSecurity == regions.PodSecurityOpenShift &&
		c.t.InClusterDNSServer() == nil) {
		c.errorf(path, codeNotForProfile, "set the securityContext in the manifests under spec.base instead",
			"%s cannot be used with spec.base: your own manifests define the pods' securityContext", path)
	}
}

// validateBuiltinProfile checks a topology that uses the profile's manifests.
func (c profileValidator) validateBuiltinProfile() {
	s := c.t.Spec
	if s.Base != "" {
		c.errorf("spec.base", codeNotSupportedYet, "remove spec.base, or set profile: generic",
			"profile \"%s\" does not support your own manifests (spec.base) yet", s.Profile)
	}
	if s.Container != "" {
		c.errorf("spec.container", codeNotForProfile, "remove spec.container; the field only applies to profile \"generic\"",
			"spec.container cannot be set, because profile \"%s\" already defines the database container", s.Profile)
	}
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, path string) {
		if c.isSet(path + ".pools") {
			c.errorf(path+".pools", codeNotForProfile, "set the cluster's \"replicas\" field instead",
				"profile \"%s\" does not support the \"pools\" field. That field is only for your own manifests with several "+
					"StatefulSets", s.Profile)
		}
	})
}

// validateProfileWithoutManifests checks a topology whose profile has only commands, as every profile from a directory does.
func (c profileValidator) validateProfileWithoutManifests() {
	s, hint := c.t.Spec, "set spec.base to the path of your kustomize directory"
	fields := []string{"spec.storage", "spec.resources"}
	if c.t.UsesProfileDirectory() {
		hint += ". quorate reads only " + profiles.FileName + " from the profile's directory, and renders no templates from it"
	}
	if c.t.ProfileFacts().Topology.DataQuota.Flag != "" {
		fields = append(fields, regions.DataQuotaPath)
	}
	if s.Base == "" {
		c.errorf("spec.base", codeMissingBase, hint, "profile \"%s\" requires your own manifests (spec.base)", s.Profile)
	}
	c.validateBasePath()
	for _, path := range fields {
		if c.isSet(path) {
			c.errorf(path, codeNotForProfile, "set it in the manifests under spec.base instead",
				"%s cannot be used with profile \"%s\": your own manifests define this setting", path, s.Profile)
		}
	}
	if s.TLS.Mode == "" && c.t.ProfileFacts().SupportsTLS() {
		c.errorf("spec.tls.mode", codeTLSRequired, "set tls.mode to one of: "+strings.Join(c.t.SupportedTLSModes(), ", "),
			"tls.mode is required, because profile \"%s\" can connect to the database with or without TLS", s.Profile)
	}
}

func (c profileValidator) validateBasePath() {
	c.validateDirectoryPath("spec.base", c.t.Spec.Base, codeInvalidBase, "./base")
}

// validateProfileWithBase checks a database profile whose manifests are replaced by spec.base. The profile's commands still apply, and
// need to know whether to use TLS.
func (c profileValidator) validateProfileWithBase() {
	s := c.t.Spec
	c.validateBasePath()
	for _, path := range []string{"spec.storage", "spec.resources"} {
		if c.isSet(path) {
			c.errorf(path, codeNotForProfile, "set it in the manifests under spec.base instead",
				"%s cannot be used with spec.base: your own manifests define this setting", path)
		}
	}
	if s.TLS.Mode == "" {
		c.errorf("spec.tls.mode", codeTLSRequired, "if your manifests provide the database's certificates, set tls: {mode: secret}. "+
			"Otherwise, set tls: {mode: disabled}",
			"tls.mode is required with spec.base, because quorate needs to know whether to connect to %s with TLS", s.Profile)
	}
}

func (c profileValidator) validateAdvertisedPattern() {
	const path = "spec.advertised"
	s := c.t.Spec
	if s.Advertised == "" {
		return
	}
	if s.Base == "" || !c.t.ProfileFacts().Topology.UserBase && !c.t.UsesProfileDirectory() {
		c.errorf(path, codeNotForProfile, "remove spec.advertised",
			"spec.advertised requires your own manifests in spec.base, and profile %s. In all other cases, replicas "+
				"advertise DNS names in spec.dns.zone",
			strings.Join(profileNamesWhere(func(f profiles.Profile) bool { return f.Topology.UserBase }), " or "))
		return
	}
	if !strings.Contains(s.Advertised, "{pod}") || len(validation.IsDNS1123Subdomain(regions.ExpandAdvertisedPattern(s.Advertised, "pod",
		regions.Cluster{Name: "cluster", Namespace: "namespace"}))) > 0 {
		c.errorf(path, codeInvalidName, "include {pod}, as in {pod}."+c.t.ProfileFacts().Name+".{namespace}.svc."+regions.ClusterDomain,
			"%q does not expand to a valid, unique DNS name for each replica", truncateForMessage(s.Advertised))
	}
}

// validateStartupState checks the topology of a profile with members.startupState.
func (c profileValidator) validateStartupState() {
	if s := c.t.Spec; c.t.HasStartupState() && s.Membership == regions.MembershipStatic {
		c.errorf("spec.membership", codeNotForProfile, "remove spec.membership",
			"profile \"%s\" sets members.startupState, so its membership is always dynamic", s.Profile)
	}
}

// profileNamesWhere returns the sorted names of the profiles that match.
func profileNamesWhere(has func(profiles.Profile) bool) []string {
	var names []string
	for _, facts := range profiles.All() {
		if has(facts) {
			names = append(names, facts.Name)
		}
	}
	return names
}

func missingImageHint(database profiles.Profile) string {
	if name := profiles.ParseImage(database.Topology.Image).Repository; name != "" {
		return "set image: " + name + ":<version>"
	}
	return "set image to the registry, name and version of your " + database.Name + " image"
}

// validateRegionExpansion checks spec.spread, and the fields that with spec.base require it or are unsupported.
func (c profileValidator) validateRegionExpansion() {
	const path = "spec.spread"
	s := c.t.Spec
	c.validateEnum(path, s.Spread, regionExpansionModes())
	own := s.Base != "" && c.t.ProfileFacts().Topology.UserBase
	switch {
	case !regions.HasRegionExpansion(c.t):
		if own && c.t.HasDynamicMembership() && !c.t.HasStartupState() {
			c.errorf("spec.membership", codeNotForProfile, "also set spread: "+regions.RegionExpansionEnabled+", or remove spec.membership",
				"with your own manifests (spec.base), `membership: dynamic` requires `spread: enabled`. Without it, your manifests "+
					"define a fixed member list")
		}
	case !own:
		c.errorf(path, codeNotForProfile, "remove spec.spread", "spec.spread (multi-region expansion) requires your own manifests "+
			"in spec.base, and profile %s",
			strings.Join(profileNamesWhere(func(f profiles.Profile) bool { return f.Topology.UserBase }),
				" or "))
	case s.Advertised != "":
		c.errorf("spec.advertised", codeNotForProfile, "remove spec.advertised", "spec.advertised cannot be combined with `spread: "+
			"enabled`, which makes the replicas advertise DNS names in spec.dns.zone")
	case c.t.HasStaticMembership():
		c.errorf(path, codeNotForProfile, "also set membership: "+regions.MembershipDynamic,
			"`spread: enabled` requires `membership: dynamic`, "+
				"so that members in other regions can join")
	}
	for _, field := range []string{"spec.dataChecks", regions.DataQuotaPath} {
		if own && c.t.UsesMemberList() && c.isSet(field) {
			c.errorf(field, codeNotForProfile, "set it in the manifests under spec.base instead",
				"%s cannot be used with spec.base: your own manifests define this setting", field)
		}
	}
}

func (c profileValidator) validateMinKubernetesVersion() {
	if version := c.t.Spec.MinKubernetesVersion; version != "" &&
		!regexp.MustCompile(regions.MinKubernetesVersionPattern).MatchString(version) {
		c.errorf("spec.minKubernetesVersion", codeUnknownValue, "write the oldest cluster's version, such as v1.31. quorate needs "+
			regions.OldestKubernetesVersion+" or newer",
			"spec.minKubernetesVersion cannot be %q", truncateForMessage(version))
	}
}
