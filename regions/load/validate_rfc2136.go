package load

import (
	slashpath "path"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/regions"
)

const (
	defaultTSIGAlgorithm = "hmac-sha256"
	algorithmSHA1        = "hmac-sha1"
	algorithmMD5         = "hmac-md5"
	transferAXFR         = "axfr"
	transferQuery        = "query"
)

// rfc2136Validator checks a publisher that uses DNS UPDATE.
type rfc2136Validator struct{ validator }

func (c rfc2136Validator) validate(path string, p regions.RFC2136Publisher) {
	if p.Server == "" && !c.isSet(path+".server") {
		c.errorf(path, codeInvalidPublisher, "set \"server\" to the host:port of the primary DNS server, such as \"10.0.0.53:53\"",
			"%s does not specify the DNS server to update", path)
	} else {
		c.validateHostPort(path+".server", p.Server)
	}
	c.validatePublisherZone(path+".zone", p.Zone)
	c.rejectDuplicateServer(path, p)
	c.validateTSIGKey(path, "key", p.KeyName, p.KeyFile, p.KeyEnv)
	if p.TransferKeyName != "" || p.TransferKeyFile != "" || p.TransferKeyEnv != "" {
		c.validateTSIGKey(path, "transferKey", p.TransferKeyName, p.TransferKeyFile, p.TransferKeyEnv)
	}
	c.validateTSIGAlgorithm(path+".algorithm", p.Algorithm)
	c.validateSupported(path+".transfer", p.Transfer, zoneTransferModes(), zoneTransferModes()...)
	c.validateReverseZones(path+".reverseZones", p.ReverseZones)
}

func (c rfc2136Validator) validateTSIGAlgorithm(path, value string) {
	switch value {
	case "":
		if c.isSet(path) {
			c.validateSupported(path, value, tsigAlgorithms(), tsigAlgorithms()...)
		}
	case algorithmMD5, "hmac-md5.sig-alg.reg.int", "hmac-md5.sig-alg.reg.int.":
		c.errorf(path, codeRefusedTSIGAlgorithm, "create a TSIG key with "+defaultTSIGAlgorithm+", for example: tsig-keygen -a "+
			defaultTSIGAlgorithm+" NAME",
			"TSIG algorithm %s is not allowed, because MD5 is insecure", algorithmMD5)
	case algorithmSHA1:
		c.warnf(path, codeWeakTSIGAlgorithm, "create a TSIG key with "+defaultTSIGAlgorithm, "TSIG algorithm %s is no longer recommended",
			algorithmSHA1)
	default:
		c.validateSupported(path, value, tsigAlgorithms(), tsigAlgorithms()...)
	}
}

func (c rfc2136Validator) validatePublisherZone(path, zone string) {
	own := c.t.Spec.DNS.Zone
	switch {
	case own == "" || c.hasCode(codeInvalidDNSZone): // already reported
	case !isValidDNSZone(zone):
		c.errorf(path, codeInvalidPublisherDNSZone, "use lower case, without a trailing dot", "%q is not a valid DNS zone",
			truncateForMessage(zone))
	case zone != own && !strings.HasSuffix(own, "."+zone):
		c.errorf(path, codeInvalidPublisherDNSZone, "use spec.dns.zone or one of its parent zones",
			"the replicas' DNS names are in %s, which is "+
				"not inside DNS zone %s", truncateForMessage(own), truncateForMessage(zone))
	}
}

// rejectDuplicateServer rejects a second publisher for the same server, which would repeat every update.
func (c rfc2136Validator) rejectDuplicateServer(path string, p regions.RFC2136Publisher) {
	for i, other := range c.t.Spec.DNS.Publish {
		at := indexPath("spec.dns.publish", i) + ".rfc2136"
		if at == path {
			return
		}
		if other.RFC2136 != nil && other.RFC2136.Server == p.Server && p.Server != "" {
			c.errorf(path, codeInvalidPublisher, "remove one of the two", "%s already updates this DNS server", at)
			return
		}
	}
}

// validateTSIGKey checks a key's name and source. The secret itself is not available here.
func (c rfc2136Validator) validateTSIGKey(path, prefix, name, file, env string) {
	at := path + "." + prefix
	if name == "" {
		c.errorf(at+"Name", codeInvalidTSIGKey, "set "+prefix+"Name to the name of the TSIG key on the DNS server", "%sName is missing",
			prefix)
	} else if !regexp.MustCompile(patternTSIGKeyName).MatchString(name) || len(name) > maxDNSName ||
		hasOverlongLabel(strings.TrimSuffix(name, ".")) {
		c.errorf(at+"Name", codeInvalidTSIGKey, "use the name of the TSIG key on the DNS server, such as \"quorate.\"",
			"%q is not a valid TSIG key name", truncateForMessage(name))
	}
	switch {
	case file != "" && env != "":
		c.errorf(at+"Env", codeInvalidTSIGKey, "remove one of the two", "%sFile and %sEnv are mutually exclusive", prefix, prefix)
	case file == "" && env == "":
		c.errorf(at+"File", codeInvalidTSIGKey, "set "+prefix+"File to a file such as ./tsig.key, or "+prefix+"Env to the name of an "+
			"environment variable",
			"the secret of the TSIG key is not configured")
	case env != "" && !regexp.MustCompile(patternEnvVar).MatchString(env):
		c.errorf(at+"Env", codeInvalidTSIGKey, "use the name of an environment variable, such as QUORATE_TSIG_KEY; never put the secret "+
			"itself in the topology",
			"%sEnv is not a valid environment variable name", prefix)
	case file != "" && (strings.ContainsRune(file, 0) || slashpath.Base(file) == "." || strings.HasSuffix(file, "/")):
		c.errorf(at+"File", codeInvalidTSIGKey, "use a file path relative to the topology file", "%q is not a valid file path",
			truncateForMessage(file))
	}
}

func (c rfc2136Validator) validateReverseZones(path string, zones []string) {
	seen := map[string]bool{}
	for i, zone := range zones {
		switch {
		case isClasslessReverseZone(zone):
			c.errorf(indexPath(path, i), codeInvalidReverseZone,
				"if your DNS server hosts the reverse zone of the whole /24, use that zone, such as 2.0.192.in-addr.arpa. Otherwise, "+
					"remove this entry and ask the zone's owner to add the PTR records",
				"%q is a classless reverse zone (RFC 2317), which is not supported. quorate can only write PTR records to the zone of a "+
					"whole /24", truncateForMessage(zone))
		case !isReverseZone(zone):
			c.errorf(indexPath(path, i), codeInvalidReverseZone, "use a reverse zone that your DNS server hosts, such as "+
				"1.10.in-addr.arpa "+
				"for 10.1.0.0/16", "%q is not a reverse DNS zone", truncateForMessage(zone))
		case seen[zone]:
			c.errorf(indexPath(path, i), codeInvalidReverseZone, "remove the duplicate", "%s is listed twice", zone)
		}
		seen[zone] = true
	}
}

// tsigAlgorithms returns the supported algorithms of TSIG keys (RFC 8945 §6).
func tsigAlgorithms() []string {
	return []string{defaultTSIGAlgorithm, "hmac-sha224", "hmac-sha384", "hmac-sha512", algorithmSHA1}
}

func zoneTransferModes() []string { return []string{transferAXFR, transferQuery} }

func isValidDNSZone(zone string) bool {
	return len(validation.IsDNS1123Subdomain(zone)) == 0 && !hasOverlongLabel(zone) && !looksLikeIPv4(zone)
}

// isReverseZone reports whether a DNS zone is under in-addr.arpa (RFC 1035 §3.5) or ip6.arpa (RFC 3596 §2.5).
func isReverseZone(zone string) bool { return regexp.MustCompile(patternReverseZone).MatchString(zone) }

// isClasslessReverseZone reports whether a DNS zone covers part of a /24. The owner of the /24 chooses the CNAMEs into it freely (RFC
// 2317 §4), so quorate cannot derive the PTR names.
func isClasslessReverseZone(zone string) bool {
	part, ok := strings.CutSuffix(zone, ".in-addr.arpa")
	return ok && strings.ContainsAny(part, "-/")
}
