package regions

import (
	"maps"

	"quorate.dev/quorate/kustomize/profiles"
)

// Patterns of the schema, in the dialect of ECMA-262 that JSON Schema uses.
const (
	patternLabel    = `^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	patternLabel35  = `^[a-z]([-a-z0-9]*[a-z0-9])?$`
	patternDNSName  = `^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$`
	patternValue    = `^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$`
	patternDuration = `^(\+?(0|([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))+|-(0|(0+(\.0*)?|\.0+)(ns|us|µs|μs|ms|s|m|h))+)$`
	patternQuantity = `^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$`
	patternHostPort = `:[0-9]+$`
	patternCIDR     = `^[0-9A-Fa-f.:]+/[0-9]+$`
	patternIP       = `^[0-9A-Fa-f.:]+$`
	patternKeyName  = `^[A-Za-z0-9]([-A-Za-z0-9_]*[A-Za-z0-9])?(\.[A-Za-z0-9]([-A-Za-z0-9_]*[A-Za-z0-9])?)*\.?$`
	patternVariable = `^[A-Za-z_][A-Za-z0-9_]*$`
	patternReverse  = `^(((25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])\.){1,4}in-addr|([0-9a-f]\.){1,32}ip6)\.arpa$`
	patternClock    = `^([01]?[0-9]|2[0-3]):[0-5][0-9]$`
	patternClockEnd = `^(([01]?[0-9]|2[0-3]):[0-5][0-9]|24:00)$`
	patternHTTPS    = `^[hH][tT][tT][pP][sS]://`
)

// schemaRules returns the constraints that the Go types do not express, by path. Values, defaults and limits match those of Parse.
func schemaRules() map[string]func(*schema) {
	rules := map[string]func(*schema){
		"":           func(s *schema) { s.Required = []string{"apiVersion", "kind", "metadata", "spec"} },
		"apiVersion": func(s *schema) { s.Const, s.Default = APIVersion, APIVersion },
		"kind":       func(s *schema) { s.Const, s.Default = Kind, Kind },
		"metadata":   func(s *schema) { s.Required = []string{"name"} },
		"metadata.name": func(s *schema) {
			s.Pattern, s.MaxLength = patternLabel35, maxStatefulSetName
		},
		"spec": specRule,
	}
	for _, more := range []map[string]func(*schema){
		workloadRules(), additionRules(), promiseRules(), dnsRules(), rolloutRules(), regionRules(),
	} {
		maps.Copy(rules, more)
	}
	return rules
}

// specRule requires the fields that the selected profile needs.
func specRule(s *schema) {
	s.Required = []string{"profile", "regions"}
	profile := func(names ...string) *schema {
		return &schema{Properties: map[string]*schema{"profile": {Enum: names}}, Required: []string{"profile"}}
	}
	known := profilesWith(func(f profiles.Facts) bool { return f.BringsManifests })
	ownManifests := profile(known...)
	ownManifests.Not = &schema{Required: []string{"base"}}
	ownBase := profile(known...)
	ownBase.Required = append(ownBase.Required, "base")
	s.AllOf = []*schema{
		{If: profile(known...), Then: &schema{Required: []string{"dns"}}},
		{If: ownBase, Then: &schema{Required: []string{"tls"}}},
		{If: ownManifests, Then: &schema{Required: []string{"image", "storage"}}},
		{If: profile(profileGeneric), Then: &schema{Required: []string{"base"}}},
	}
}

func workloadRules() map[string]func(*schema) {
	return map[string]func(*schema){
		"spec.profile":              enumRule("", ProfileNames()),
		"spec.container":            label,
		"spec.namespace":            label,
		"spec.image":                example(exampleImage()),
		"spec.base":                 example("./base"),
		"spec.storage.size":         quantity,
		"spec.dataQuota":            quantity,
		"spec.storage.className":    func(s *schema) { s.Pattern, s.MaxLength = patternDNSName, maxDNSName },
		"spec.resources.requests.*": quantity,
		"spec.resources.limits.*":   quantity,
		"spec.network.mode":         enumRule(defaultNetwork, networkModes()),
		"spec.tls.mode":             enumRule("", tlsModes()),
		"spec.tls.certificates":     enumRule("", certificateNeeds()),
		"spec.tls.handOn":           enumRule(HandOnDisabled, handOnModes()),
		"spec.tls.services[]":       label,
		"spec.tls.files":            func(s *schema) { s.Required = []string{"ca", "cert", "key"} },
		"spec.locality.zone":        enumRule(defaultZoneSource, zoneSources()),
		"spec.dataChecks":           enumRule(DataChecksDisabled, dataCheckModes()),
		"spec.scaleInProtection":    enumRule("", scaleInProtectionModes()),
		"spec.spread":               enumRule(SpreadDisabled, spreadModes()),
		"spec.membership":           enumRule(MembershipStatic, memberships()),
		"spec.podSecurity":          enumRule("", podSecurityModes()),

		"spec.networkPolicy.clients[]":              peerRule,
		"spec.networkPolicy.clients[].namespace":    label,
		"spec.networkPolicy.clients[].cidr":         pattern(patternCIDR, "10.8.0.0/16"),
		"spec.networkPolicy.monitoring[]":           peerRule,
		"spec.networkPolicy.monitoring[].namespace": label,
		"spec.networkPolicy.monitoring[].cidr":      pattern(patternCIDR, "10.8.0.0/16"),
	}
}

// additionRules returns the rules for components, patches and per-cluster overrides.
func additionRules() map[string]func(*schema) {
	const cluster = "spec.regions[].clusters[]"
	rules := map[string]func(*schema){
		cluster + ".image":                example(exampleImage()),
		cluster + ".storage.size":         quantity,
		cluster + ".storage.className":    func(s *schema) { s.Pattern, s.MaxLength = patternDNSName, maxDNSName },
		cluster + ".resources.requests.*": quantity,
		cluster + ".resources.limits.*":   quantity,
	}
	for _, owner := range []string{"spec", cluster} {
		rules[owner+".components"] = func(s *schema) { s.UniqueItems = true }
		rules[owner+".components[]"] = example("./components/spot")
		rules[owner+".patches[]"] = func(s *schema) { s.OneOf = []*schema{{Required: []string{"patch"}}, {Required: []string{"path"}}} }
		rules[owner+".patches[].path"] = example("./patches/spot.yaml")
		rules[owner+".patches[].target"] = func(s *schema) { s.MinProperties = 1 }
		rules[owner+".patches[].target.kind"] = example("StatefulSet")
	}
	return rules
}

func peerRule(s *schema) { s.MinProperties = 1 }

func promiseRules() map[string]func(*schema) {
	return map[string]func(*schema){
		"spec.survive.failure":       enumRule("", failureValues()),
		"spec.survive.whileUpdating": enumRule("", failureValues()),
		"spec.survive.model":         enumRule("", modelValues()),
		"spec.survive.voters":        integerRule(1, maxTotalReplicas),
	}
}

func dnsRules() map[string]func(*schema) {
	const serve, update = "spec.dns.publish[].serve", "spec.dns.publish[].rfc2136"
	zone := func(s *schema) { s.Pattern, s.MaxLength = patternDNSName, maxDNSName }
	return map[string]func(*schema){
		"spec.dns.zone":                        zone,
		"spec.dns.ttl":                         durationRule(defaultTTL),
		"spec.dns.publish[]":                   func(s *schema) { s.MinProperties, s.MaxProperties = 1, 1 },
		"spec.dns.authorities[]":               pattern(patternHostPort, "10.96.0.53:53"),
		serve:                                  func(s *schema) { s.MinProperties = 1 },
		serve + ".listen":                      pattern(patternHostPort, "0.0.0.0:53"),
		serve + ".inCluster":                   func(s *schema) { s.Required = []string{"image", "forwarder"} },
		serve + ".inCluster.podDNS":            enumRule(podDNSConfig, podDNSModes()),
		serve + ".inCluster.forwarderLimits":   enumRule(ForwarderLimitsDisabled, forwarderLimits()),
		serve + ".inCluster.priorityClassName": zone,
		update: func(s *schema) {
			s.Required = []string{"server", "keyName"}
			s.OneOf = []*schema{{Required: []string{"keyFile"}}, {Required: []string{"keyEnv"}}}
		},
		update + ".server":          pattern(patternHostPort, "10.0.0.53:53"),
		update + ".zone":            zone,
		update + ".keyName":         pattern(patternKeyName, "quorate."),
		update + ".keyFile":         example("./tsig.key"),
		update + ".keyEnv":          pattern(patternVariable, "QUORATE_TSIG_KEY"),
		update + ".algorithm":       enumRule("", keyAlgorithms()),
		update + ".transferKeyName": pattern(patternKeyName, "quorate-transfer."),
		update + ".transferKeyFile": example("./transfer.key"),
		update + ".transferKeyEnv":  pattern(patternVariable, "QUORATE_TRANSFER_KEY"),
		update + ".transfer":        enumRule(transferAXFR, transferModes()),
		update + ".reverseZones":    func(s *schema) { s.UniqueItems = true },
		update + ".reverseZones[]":  pattern(patternReverse, "1.10.in-addr.arpa"),
	}
}

func rolloutRules() map[string]func(*schema) {
	return map[string]func(*schema){
		"spec.rollout.order":          func(s *schema) { s.UniqueItems = true },
		"spec.rollout.maxUnavailable": func(s *schema) { s.Minimum, s.Default = new(1), defaultMaxUnavailable },
		"spec.rollout.canary.replicas": func(s *schema) {
			s.Minimum, s.Default = new(0), defaultCanary
		},
		"spec.rollout.canary.soak":   durationRule(""),
		"spec.rollout.soak":          durationRule(defaultSoak),
		"spec.rollout.timeout":       durationRule(defaultTimeout),
		"spec.rollout.gateInterval":  durationRule(""),
		"spec.rollout.finalizeAfter": durationRule(""),

		"spec.rollout.onFailure":          enumRule(OnFailureStop, failureAnswers()),
		"spec.rollout.requireBackup":      durationRule(""),
		"spec.rollout.backupCommand":      func(s *schema) { s.MinItems = 1 },
		"spec.rollout.backupCommand[]":    example("./last-backup.sh"),
		"spec.rollout.windows[]":          func(s *schema) { s.Required = []string{"from", "to"} },
		"spec.rollout.windows[].days[]":   enumRule("", weekdays()),
		"spec.rollout.windows[].from":     pattern(patternClock, "22:00"),
		"spec.rollout.windows[].to":       pattern(patternClockEnd, "04:00"),
		"spec.rollout.windows[].timeZone": example("Europe/Berlin"),
	}
}

func regionRules() map[string]func(*schema) {
	const cluster = "spec.regions[].clusters[]"
	return map[string]func(*schema){
		"spec.regions":            func(s *schema) { s.MinItems = 1 },
		"spec.regions[]":          func(s *schema) { s.Required = []string{"name", "clusters"} },
		"spec.regions[].name":     label,
		"spec.regions[].clusters": func(s *schema) { s.MinItems = 1 },
		cluster: func(s *schema) {
			s.Required = []string{"name"}
			s.OneOf = []*schema{{Required: []string{"replicas"}}, {Required: []string{"pools"}}}
		},
		cluster + ".name":      label,
		cluster + ".namespace": label,
		cluster + ".replicas":  integerRule(0, maxPoolReplicas),
		cluster + ".pools": func(s *schema) {
			s.MinProperties, s.PropertyNames = 1, &schema{Pattern: patternLabel, MaxLength: maxStatefulSetName}
		},
		cluster + ".pools.*":      integerRule(0, maxPoolReplicas),
		cluster + ".zones":        func(s *schema) { s.UniqueItems = true },
		cluster + ".zones[]":      func(s *schema) { s.Pattern, s.MaxLength = patternValue, 63 },
		cluster + ".domain":       func(s *schema) { s.Pattern, s.MaxLength, s.Default = patternDNSName, maxDNSName, ClusterDomain },
		cluster + ".dnsServers[]": pattern(patternIP, "10.96.0.53"),
		cluster + ".podCIDRs[]":   pattern(patternCIDR, "10.1.0.0/16"),
		cluster + ".apiServer":    pattern(patternHTTPS, "https://10.0.1.10:6443"),
	}
}

func label(s *schema) { s.Pattern, s.MaxLength = patternLabel, 63 }

func quantity(s *schema) { s.Pattern = patternQuantity }

func example(text string) func(*schema) {
	return func(s *schema) { s.MinLength, s.Examples = 1, []string{text} }
}

func pattern(expression, sample string) func(*schema) {
	return func(s *schema) { s.Pattern, s.Examples = expression, []string{sample} }
}

func enumRule(initial string, words []string) func(*schema) {
	return func(s *schema) {
		s.Enum = words
		if initial != "" {
			s.Default = initial
		}
	}
}

func durationRule(initial string) func(*schema) {
	return func(s *schema) {
		s.Pattern = patternDuration
		if initial != "" {
			s.Default = initial
		}
	}
}

func integerRule(least, most int) func(*schema) {
	return func(s *schema) { s.Minimum, s.Maximum = new(least), new(most) }
}
