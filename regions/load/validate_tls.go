package load

import (
	"fmt"
	"regexp"

	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/regions"
)

func (c validator) validateTLS() {
	switch mode := c.t.Spec.TLS.Mode; {
	case mode == regions.TLSDisabled && c.t.ProfileFacts().Certificates.Required:
		c.errorf("spec.tls.mode", codeTLSRequired, "set tls.mode: "+regions.TLSBuiltin,
			"profile \"%s\" requires TLS, because its replicas "+
				"authenticate each other with certificates", c.t.Spec.Profile)
	case c.t.UsesProfileDirectory() && c.t.MountsCertificates() && len(c.t.ProfileFacts().Certificates.Issued) == 0:
		c.errorf("spec.tls.mode", codeNotForProfile, "describe the certificates under \"certificates\" in the profile, or set tls.mode: "+
			regions.TLSDisabled, "`tls.mode: %s` cannot be used, because profile \"%s\" lists no certificates to issue", mode,
			c.t.Spec.Profile)
	case c.t.UsesProfileDirectory() && c.t.MountsCertificates() && !c.t.HasIdentity():
		c.errorf("spec.tls.mode", codeIdentityRequired, "set `identity: "+regions.IdentityEnabled+
			"` under spec, and set replicaIDBase for each "+
			"cluster", "`tls.mode: %s` requires `identity: enabled`. That setting mounts the certificates, and gives the replicas the DNS "+
			"names that they are issued for", mode)
	case c.t.Spec.Base != "" && c.t.MountsCertificates() && c.t.ProfileFacts().Certificates.Optional && !c.t.CanAddCertificatesToBase():
		c.errorf("spec.tls.mode", codeNotSupportedYet, "first apply the topology with `tls.mode: "+regions.TLSDisabled+"` and `spread: "+
			regions.RegionExpansionEnabled+"`. Then enable TLS in a second apply",
			"with your own manifests (spec.base), `tls.mode: %s` requires `spread: enabled`. That setting gives the replicas the DNS "+
				"names in spec.dns.zone that the certificates are issued for", mode)
	case mode != "":
		c.validateSupported("spec.tls.mode", mode, tlsModes(), c.t.SupportedTLSModes()...)
	}
	c.validateOptionalCertificates()
	c.validateTLSDirectory()
	c.validateIssuer()
	customBaseTLSValidator{c}.validateTLSFiles()
	customBaseTLSValidator{c}.validateTLSServices()
}

// validateOptionalCertificates allows optional certificates only if replicas with and without TLS can communicate.
func (c validator) validateOptionalCertificates() {
	const path = "spec.tls.certificates"
	needed := c.t.Spec.TLS.Certificates
	c.validateEnum(path, needed, certificateRequirements())
	switch {
	case needed != regions.CertificatesOptional:
	case !c.t.Secure():
		c.errorf(path, codeNotForProfile, "remove tls.certificates, or choose a tls.mode that uses certificates",
			"`tls.certificates: optional` cannot be combined with `tls.mode: %s`, which uses no certificates", regions.TLSDisabled)
	case c.t.ProfileFacts().Certificates.Optional && c.t.Spec.Base != "" && !c.t.MountsCertificates():
		c.errorf(path, codeNotForProfile, "remove tls.certificates, or set tls.mode to \""+regions.TLSBuiltin+"\" or \""+
			regions.TLSCertManager+"\"",
			"`tls.certificates: optional` cannot be combined with `tls.mode: %s`, because your own manifests define whether "+
				"certificates are required", regions.TLSSecret)
	case !c.t.ProfileFacts().Certificates.Optional:
		c.errorf(path, codeNotForProfile, "remove tls.certificates", "`tls.certificates: optional` is not supported for this database, "+
			"because replicas with TLS cannot communicate with replicas without TLS")
	}
}

func (c validator) validateTLSDirectory() {
	const path = "spec.tls.directory"
	tls := c.t.Spec.TLS
	switch {
	case tls.Directory == "":
	case tls.Mode != regions.TLSSecret || c.t.Spec.Base == "":
		c.errorf(path, codeNotForProfile, "remove tls.directory", "tls.directory only applies to `tls.mode: %s` with your own manifests "+
			"(spec.base). In all other cases, quorate sets the mount path", regions.TLSSecret)
	case !containerPathPattern.MatchString(tls.Directory):
		c.errorf(path, codeUnknownValue, "use the path where the container mounts the certificates, such as "+
			c.t.ProfileFacts().Certificates.Directory,
			"%q must be an absolute path that contains only letters, digits, dots, hyphens and underscores",
			truncateForMessage(tls.Directory))
	}
}

// customBaseTLSValidator checks the TLS fields that apply only with spec.base.
type customBaseTLSValidator struct{ validator }

func (c customBaseTLSValidator) validateTLSFiles() {
	const path = "spec.tls.files"
	tls := c.t.Spec.TLS
	switch {
	case tls.Files == nil:
	case tls.Mode != regions.TLSSecret || c.t.Spec.Base == "" || len(c.t.ProfileFacts().CommandLine.TLS.Client) == 0:
		c.errorf(path, codeNotForProfile, "remove tls.files", "tls.files cannot be used here. It requires `tls.mode: %s`, your own "+
			"manifests (spec.base), and a database with configurable certificate file names", regions.TLSSecret)
	case tls.Directory != "":
		c.errorf(path, codeNotForProfile, "remove tls.directory", "tls.directory has no effect when tls.files is set, because tls.files "+
			"contains absolute paths")
	default:
		for _, file := range [][2]string{{"ca", tls.Files.CA}, {"cert", tls.Files.Cert}, {"key", tls.Files.Key}} {
			if !IsSafeContainerPath(file[1]) {
				c.errorf(path+"."+file[0], codeUnknownValue, "use the file's path in the container, such as /etc/tls/tls.crt",
					"%q must be an absolute path that contains only letters, digits, dots, hyphens and underscores",
					truncateForMessage(file[1]))
			}
		}
	}
}

func (c customBaseTLSValidator) validateTLSServices() {
	const path = "spec.tls.services"
	names := c.t.Spec.TLS.Services
	if len(names) > 0 && c.t.Spec.Base == "" {
		c.errorf(path, codeNotForProfile, "remove tls.services", "tls.services only applies to your own manifests (spec.base). Without "+
			"spec.base, quorate creates the Services itself")
	}
	for i, name := range names {
		if len(validation.IsDNS1123Label(name)) > 0 {
			c.errorf(fmt.Sprintf("%s[%d]", path, i), codeInvalidName, "use the Service name without a namespace",
				"%q is not a valid Service name", truncateForMessage(name))
		}
	}
}

// IsSafeContainerPath reports whether a path is absolute and needs no quoting, as a topology requires of paths in a container.
func IsSafeContainerPath(path string) bool { return containerPathPattern.MatchString(path) }

// validateIssuer checks the fields that apply only with cert-manager.
func (c validator) validateIssuer() {
	const issuer, also = "spec.tls.issuer", "spec.tls.alsoTrust"
	tls := c.t.Spec.TLS
	if at := "spec.tls.handOn"; tls.HandOn != "" || c.isSet(at) {
		c.validateSupported(at, tls.HandOn, certDistributionModes(), certDistributionModes()...)
	}
	switch {
	case tls.Mode != regions.TLSCertManager && (tls.Issuer != nil || tls.AlsoTrust != "" || tls.HandOn != ""):
		path := "spec.tls.handOn"
		switch {
		case tls.Issuer != nil:
			path = issuer
		case tls.AlsoTrust != "":
			path = also
		}
		c.errorf(path, codeNotForProfile, "remove the field, or set tls.mode: "+regions.TLSCertManager,
			"this field only applies to `tls.mode: %s`", regions.TLSCertManager)
	case tls.Mode != regions.TLSCertManager:
	case tls.Issuer == nil || tls.Issuer.Name == "":
		c.errorf(issuer, codeTLSRequired, "set issuer: {name: …, kind: Issuer} to an issuer that exists in every cluster",
			"`tls.mode: %s` requires tls.issuer", regions.TLSCertManager)
	case tls.AlsoTrust != "":
		c.validateCABundle(also, tls.AlsoTrust)
	}
}

func (c validator) validateCABundle(path, text string) {
	const hint = "provide PEM-encoded CA certificates"
	switch trusted, err := regions.ParseCertificates([]byte(text)); {
	case err != nil:
		c.errorf(path, codeUnknownValue, hint, "%v", err)
	case len(trusted) == 0:
		c.errorf(path, codeUnknownValue, hint, "the value contains no certificate")
	}
}

// containerPathPattern matches a path that needs no quotes in a command line or in a URL.
var containerPathPattern = regexp.MustCompile(`^(/[A-Za-z0-9._-]+)+/?$`)
