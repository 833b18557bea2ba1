package load

import (
	"maps"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// Patterns of the schema, in the dialect of ECMA-262 that JSON Schema uses.
const (
	patternRFC1123Label = `^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	patternRFC1035Label = `^[a-z]([-a-z0-9]*[a-z0-9])?$`
	patternDNSName      = `^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$`
	patternLabelValue   = `^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$`
	patternDuration     = `^(\+?(0|([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))+|-(0|(0+(\.0*)?|\.0+)(ns|us|µs|μs|ms|s|m|h))+)$`
	patternQuantity     = `^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$`
	patternHostPort     = `:[0-9]+$`
	patternCIDR         = `^[0-9A-Fa-f.:]+/[0-9]+$`
	patternIP           = `^[0-9A-Fa-f.:]+$`
	patternTSIGKeyName  = `^[A-Za-z0-9]([-A-Za-z0-9_]*[A-Za-z0-9])?(\.[A-Za-z0-9]([-A-Za-z0-9_]*[A-Za-z0-9])?)*\.?$`
	patternEnvVar       = `^[A-Za-z_][A-Za-z0-9_]*$`
	patternReverseZone  = `^(((25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])\.){1,4}in-addr|([0-9a-f]\.){1,32}ip6)\.arpa$`
	patternTimeOfDay    = `^([01]?[0-9]|2[0-3]):[0-5][0-9]$`
	patternWindowEnd    = `^(([01]?[0-9]|2[0-3]):[0-5][0-9]|24:00)$`
	patternHTTPS        = `^[hH][tT][tT][pP][sS]://`
)

// schemaRules returns the constraints that the Go types do not express, by path. Values, defaults and limits match those of Parse.
func schemaRules() map[string]func(*schemaNode) {
	rules := map[string]func(*schemaNode){
		"":           func(s *schemaNode) { s.Required = []string{"apiVersion", "kind", "metadata", "spec"} },
		"apiVersion": func(s *schemaNode) { s.Const, s.Default = regions.APIVersion, regions.APIVersion },
		"kind":       func(s *schemaNode) { s.Const, s.Default = regions.Kind, regions.Kind },
		"metadata":   func(s *schemaNode) { s.Required = []string{"name"} },
		"metadata.name": func(s *schemaNode) {
			s.Pattern, s.MaxLength = patternRFC1035Label, maxStatefulSetName
		},
		"spec": requiredSpecFieldsRule,
	}
	for _, more := range []map[string]func(*schemaNode){
		workloadRules(), customizationRules(), survivalRules(), dnsRules(), rolloutRules(), regionRules(), identityRules(),
		networkRules(),
	} {
		maps.Copy(rules, more)
	}
	return rules
}

// requiredSpecFieldsRule requires the fields that the selected profile needs.
func requiredSpecFieldsRule(s *schemaNode) {
	s.Required = []string{"profile", "regions"}
	profile := func(names ...string) *schemaNode {
		return &schemaNode{Properties: map[string]*schemaNode{"profile": {Enum: names}}, Required: []string{"profile"}}
	}
	known := profileNamesWhere(func(f profiles.Profile) bool { return f.HasBuiltinManifests() })
	ownManifests := profile(known...)
	ownManifests.Not = &schemaNode{Required: []string{"base"}}
	ownBase := profile(known...)
	ownBase.Required = append(ownBase.Required, "base")
	s.AllOf = []*schemaNode{
		{If: profile(known...), Then: &schemaNode{Required: []string{"dns"}}},
		{If: ownBase, Then: &schemaNode{Required: []string{"tls"}}},
		{If: ownManifests, Then: &schemaNode{Required: []string{"image", "storage"}}},
		{If: &schemaNode{Not: profile(known...), Required: []string{"profile"}}, Then: &schemaNode{Required: []string{"base"}}},
	}
}

func workloadRules() map[string]func(*schemaNode) {
	return map[string]func(*schemaNode){
		"spec.profile":                           profileRule,
		"spec.container":                         dnsLabelRule,
		"spec.namespace":                         dnsLabelRule,
		"spec.image":                             exampleRule(exampleImage()),
		"spec.evictionWebhook.image":             exampleRule("registry.example.com/quorate:v0.1.0"),
		"spec.schedules.backup.uploader.image":   exampleRule("registry.example.com/rclone:1.73"),
		"spec.schedules.drills[].uploader.image": exampleRule("registry.example.com/rclone:1.73"),

		"spec.endpoints.image":      exampleRule("registry.example.com/haproxy:3.2"),
		"spec.helperImage":          exampleRule("registry.example.com/quorate:v1.0.0"),
		"spec.base":                 exampleRule("./base"),
		"spec.storage.size":         quantityRule,
		"spec.dataQuota":            quantityRule,
		"spec.storage.className":    func(s *schemaNode) { s.Pattern, s.MaxLength = patternDNSName, maxDNSName },
		"spec.resources.requests.*": quantityRule,
		"spec.resources.limits.*":   quantityRule,

		"spec.readReplicaResources.requests.*": quantityRule,
		"spec.readReplicaResources.limits.*":   quantityRule,
		"spec.tls.mode":                        enumRule("", tlsModes()),
		"spec.tls.certificates":                enumRule("", certificateRequirements()),
		"spec.tls.handOn":                      enumRule(regions.CertDistributionDisabled, certDistributionModes()),
		"spec.databases[]":                     func(s *schemaNode) { s.Required = []string{"name", "owner"} },
		"spec.roles[]":                         func(s *schemaNode) { s.Required = []string{"name"} },
		"spec.tls.services[]":                  dnsLabelRule,
		"spec.tls.files":                       func(s *schemaNode) { s.Required = []string{"ca", "cert", "key"} },
		"spec.locality.zone":                   enumRule(defaultLocalityZoneMode, localityZoneModes()),
		"spec.dataChecks":                      enumRule("", dataCheckModes()),
		"spec.scaleInProtection":               enumRule("", scaleInProtectionModes()),
		"spec.spread":                          enumRule(regions.RegionExpansionDisabled, regionExpansionModes()),
		"spec.membership":                      enumRule("", membershipModes()),
		"spec.podSecurity":                     enumRule("", podSecurityModes()),

		"spec.networkPolicy.clients[]":              networkPeerRule,
		"spec.networkPolicy.clients[].namespace":    dnsLabelRule,
		"spec.networkPolicy.clients[].cidr":         patternRule(patternCIDR, "10.8.0.0/16"),
		"spec.networkPolicy.monitoring[]":           networkPeerRule,
		"spec.networkPolicy.monitoring[].namespace": dnsLabelRule,
		"spec.networkPolicy.monitoring[].cidr":      patternRule(patternCIDR, "10.8.0.0/16"),
	}
}

// customizationRules returns the rules for components, patches and per-cluster overrides.
func customizationRules() map[string]func(*schemaNode) {
	const cluster = "spec.regions[].clusters[]"
	rules := map[string]func(*schemaNode){
		cluster + ".image":                exampleRule(exampleImage()),
		cluster + ".storage.size":         quantityRule,
		cluster + ".storage.className":    func(s *schemaNode) { s.Pattern, s.MaxLength = patternDNSName, maxDNSName },
		cluster + ".resources.requests.*": quantityRule,
		cluster + ".resources.limits.*":   quantityRule,
	}
	for _, owner := range []string{"spec", cluster} {
		rules[owner+".components"] = func(s *schemaNode) { s.UniqueItems = true }
		rules[owner+".components[]"] = exampleRule("./components/spot")
		rules[owner+".patches[]"] = func(s *schemaNode) {
			s.OneOf = []*schemaNode{{Required: []string{"patch"}}, {Required: []string{"path"}}}
		}
		rules[owner+".patches[].path"] = exampleRule("./patches/spot.yaml")
		rules[owner+".patches[].target"] = func(s *schemaNode) { s.MinProperties = 1 }
		rules[owner+".patches[].target.kind"] = exampleRule("StatefulSet")
	}
	return rules
}

func networkRules() map[string]func(*schemaNode) {
	const cluster = "spec.regions[].clusters[]"
	rules := map[string]func(*schemaNode){
		"spec.network.mode":                     enumRule(defaultNetworkMode, networkModes()),
		"spec.network.addresses.public":         enumRule(regions.PublicAddressesRefused, publicAddressModes()),
		"spec.network.addresses.privateCIDRs[]": patternRule(patternCIDR, "198.18.0.0/15"),
		cluster + ".nodeCIDRs[]":                patternRule(patternCIDR, "10.101.0.0/20"),
	}
	for _, owner := range []string{"spec.network.loadBalancer", cluster + ".loadBalancer"} {
		rules[owner+".preset"] = enumRule("", loadBalancerPresetNames())
		rules[owner+".nodePorts"] = enumRule(regions.NodePortsEnabled, nodePortModes())
		rules[owner+".className"] = exampleRule("eks.amazonaws.com/nlb")
		rules[owner+".ports"] = func(s *schemaNode) { s.UniqueItems = true }
		rules[owner+".ports[]"] = integerRule(1, maxPort)
		rules[owner+".sourceRanges[]"] = patternRule(patternCIDR, "10.0.0.0/8")
	}
	return rules
}

func identityRules() map[string]func(*schemaNode) {
	const cluster = "spec.regions[].clusters[]"
	return map[string]func(*schemaNode){
		"spec.identity": enumRule(regions.IdentityDisabled, identityModes()),

		"spec.evictionWebhook.failurePolicy": enumRule("Fail", webhookFailurePolicies()),

		"spec.minKubernetesVersion":   patternRule(regions.MinKubernetesVersionPattern, regions.OldestKubernetesVersion),
		"spec.logicalReplication":     enumRule(regions.LogicalDisabled, logicalReplicationModes()),
		"spec.replicaIDVariable":      enumRule(regions.IdentityEnabled, identityModes()),
		cluster + ".replicaIDBase":    integerRule(0, profiles.MaxReplicaID),
		cluster + ".replicaIDBases.*": integerRule(0, profiles.MaxReplicaID),
	}
}

// profileRule accepts a built-in profile or a directory, as profiles.IsPath defines it.
func profileRule(s *schemaNode) {
	s.OneOf = []*schemaNode{{Enum: profiles.Names()}, {Pattern: `^\.|/`}}
	s.Examples = append(profiles.Names(), "./profiles/mydb")
}

func networkPeerRule(s *schemaNode) { s.MinProperties = 1 }

func survivalRules() map[string]func(*schemaNode) {
	return map[string]func(*schemaNode){
		"spec.survive.failure":       enumRule("", failureValues()),
		"spec.survive.whileUpdating": enumRule("", failureValues()),
		"spec.survive.model":         enumRule("", quorumModelValues()),
		"spec.survive.voters":        integerRule(1, maxTotalReplicas),
		"spec.nonVotingPools":        func(s *schemaNode) { s.UniqueItems = true },
		"spec.nonVotingPools[]":      dnsLabelRule,
	}
}

func dnsRules() map[string]func(*schemaNode) {
	const serve, update = "spec.dns.publish[].serve", "spec.dns.publish[].rfc2136"
	zone := func(s *schemaNode) { s.Pattern, s.MaxLength = patternDNSName, maxDNSName }
	return map[string]func(*schemaNode){
		"spec.dns.zone":                        zone,
		"spec.dns.ttl":                         durationRule(defaultDNSTTL),
		"spec.dns.publish[]":                   func(s *schemaNode) { s.MinProperties, s.MaxProperties = 1, 1 },
		"spec.dns.authorities[]":               patternRule(patternHostPort, "10.96.0.53:53"),
		serve:                                  func(s *schemaNode) { s.MinProperties = 1 },
		serve + ".listen":                      patternRule(patternHostPort, "0.0.0.0:53"),
		serve + ".inCluster":                   func(s *schemaNode) { s.Required = []string{"image", "forwarder"} },
		serve + ".inCluster.podDNS":            enumRule(regions.PodDNSConfig, podDNSModes()),
		serve + ".inCluster.forwarderLimits":   enumRule(regions.ForwarderLimitsEnabled, forwarderLimitModes()),
		serve + ".inCluster.priorityClassName": zone,
		update: func(s *schemaNode) {
			s.Required = []string{"server", "keyName"}
			s.OneOf = []*schemaNode{{Required: []string{"keyFile"}}, {Required: []string{"keyEnv"}}}
		},
		update + ".server":          patternRule(patternHostPort, "10.0.0.53:53"),
		update + ".zone":            zone,
		update + ".keyName":         patternRule(patternTSIGKeyName, "quorate."),
		update + ".keyFile":         exampleRule("./tsig.key"),
		update + ".keyEnv":          patternRule(patternEnvVar, "QUORATE_TSIG_KEY"),
		update + ".algorithm":       enumRule("", tsigAlgorithms()),
		update + ".transferKeyName": patternRule(patternTSIGKeyName, "quorate-transfer."),
		update + ".transferKeyFile": exampleRule("./transfer.key"),
		update + ".transferKeyEnv":  patternRule(patternEnvVar, "QUORATE_TRANSFER_KEY"),
		update + ".transfer":        enumRule(transferAXFR, zoneTransferModes()),
		update + ".reverseZones":    func(s *schemaNode) { s.UniqueItems = true },
		update + ".reverseZones[]":  patternRule(patternReverseZone, "1.10.in-addr.arpa"),
	}
}

func rolloutRules() map[string]func(*schemaNode) {
	return map[string]func(*schemaNode){
		"spec.preferredLeaderRegions": func(s *schemaNode) { s.UniqueItems = true },
		"spec.rollout.order":          func(s *schemaNode) { s.UniqueItems = true },
		"spec.rollout.maxUnavailable": func(s *schemaNode) { s.Minimum, s.Default = new(1), defaultMaxUnavailable },
		"spec.rollout.canary.replicas": func(s *schemaNode) {
			s.Minimum, s.Default = new(0), defaultCanaryReplicas
		},
		"spec.rollout.canary.soak":   durationRule(""),
		"spec.rollout.soak":          durationRule(defaultSoak),
		"spec.rollout.timeout":       durationRule(defaultRolloutTimeout),
		"spec.rollout.gateInterval":  durationRule(""),
		"spec.rollout.finalizeAfter": durationRule(""),
		"spec.failoverTimeout":       durationRule(""),

		"spec.rollout.onFailure":          enumRule(regions.OnFailureStop, onFailureModes()),
		"spec.rollout.requireBackup":      durationRule(""),
		"spec.rollout.backupCommand":      func(s *schemaNode) { s.MinItems = 1 },
		"spec.rollout.backupCommand[]":    exampleRule("./last-backup.sh"),
		"spec.rollout.windows[]":          func(s *schemaNode) { s.Required = []string{"from", "to"} },
		"spec.rollout.windows[].days[]":   enumRule("", regions.WeekdayNames()),
		"spec.rollout.windows[].from":     patternRule(patternTimeOfDay, "22:00"),
		"spec.rollout.windows[].to":       patternRule(patternWindowEnd, "04:00"),
		"spec.rollout.windows[].timeZone": exampleRule("Europe/Berlin"),
	}
}

func regionRules() map[string]func(*schemaNode) {
	const cluster = "spec.regions[].clusters[]"
	return map[string]func(*schemaNode){
		"spec.regions":            func(s *schemaNode) { s.MinItems = 1 },
		"spec.regions[]":          func(s *schemaNode) { s.Required = []string{"name", "clusters"} },
		"spec.regions[].name":     dnsLabelRule,
		"spec.regions[].clusters": func(s *schemaNode) { s.MinItems = 1 },
		cluster: func(s *schemaNode) {
			s.Required = []string{"name"}
			members := []*schemaNode{{Required: []string{"replicas"}}, {Required: []string{"pools"}}}
			s.AnyOf = []*schemaNode{{OneOf: members}, {Required: []string{"readReplicas"}}}
		},
		cluster + ".name":      dnsLabelRule,
		cluster + ".namespace": dnsLabelRule,
		cluster + ".replicas":  integerRule(0, maxPoolReplicas),
		cluster + ".pools": func(s *schemaNode) {
			s.MinProperties, s.PropertyNames = 1, &schemaNode{Pattern: patternRFC1123Label, MaxLength: maxStatefulSetName}
		},
		cluster + ".pools.*":      integerRule(0, maxPoolReplicas),
		cluster + ".readReplicas": integerRule(0, maxPoolReplicas),
		cluster + ".zones":        func(s *schemaNode) { s.UniqueItems = true },
		cluster + ".zones[]":      func(s *schemaNode) { s.Pattern, s.MaxLength = patternLabelValue, 63 },
		cluster + ".domain": func(s *schemaNode) {
			s.Pattern, s.MaxLength, s.Default = patternDNSName, maxDNSName, regions.ClusterDomain
		},
		cluster + ".dnsServers[]": patternRule(patternIP, "10.96.0.53"),
		cluster + ".podCIDRs[]":   patternRule(patternCIDR, "10.1.0.0/16"),
		cluster + ".apiServer":    patternRule(patternHTTPS, "https://10.0.1.10:6443"),
	}
}

func dnsLabelRule(s *schemaNode) { s.Pattern, s.MaxLength = patternRFC1123Label, 63 }

func quantityRule(s *schemaNode) { s.Pattern = patternQuantity }

func exampleRule(text string) func(*schemaNode) {
	return func(s *schemaNode) { s.MinLength, s.Examples = 1, []string{text} }
}

func patternRule(expression, sample string) func(*schemaNode) {
	return func(s *schemaNode) { s.Pattern, s.Examples = expression, []string{sample} }
}

func enumRule(defaultValue string, values []string) func(*schemaNode) {
	return func(s *schemaNode) {
		s.Enum = values
		if defaultValue != "" {
			s.Default = defaultValue
		}
	}
}

func durationRule(defaultValue string) func(*schemaNode) {
	return func(s *schemaNode) {
		s.Pattern = patternDuration
		if defaultValue != "" {
			s.Default = defaultValue
		}
	}
}

func integerRule(minimum, maximum int) func(*schemaNode) {
	return func(s *schemaNode) { s.Minimum, s.Maximum = new(minimum), new(maximum) }
}

// exampleImage returns a tagged database image for the schema's examples.
func exampleImage() string {
	for _, facts := range profiles.All() {
		if facts.Topology.Image != "" {
			return facts.Topology.Image
		}
	}
	return "registry.example.com/database:v1"
}
