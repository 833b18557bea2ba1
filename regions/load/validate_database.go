package load

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"golang.org/x/mod/semver"
	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// CodeUnsupportedLayout is the code of a topology or a plan whose replicas are not arranged as the profile requires.
const CodeUnsupportedLayout = "unsupported-layout"

// These are warnings offline. A plan that introduces the fault is refused with the same code.
const (
	// CodeMemberNameTooLong is the code of a member whose name exceeds the profile's memberName.maxBytes.
	CodeMemberNameTooLong = "member-name-too-long"
	// CodeMountInDataDirectory is the code of a volume that is mounted inside a directory of the database.
	CodeMountInDataDirectory = "mount-in-data-directory"
)

// These are warnings about the built manifests.
const (
	CodePasswordSecret   = "unusable-password-secret"
	CodeKubernetesTooOld = "kubernetes-too-old"
)

const (
	codeInvalidParameter      = "invalid-parameter"
	codeDoubtfulValue         = "doubtful-value"
	codeInvalidAuthentication = "invalid-client-authentication"
	codeUnsupportedVersion    = "unsupported-version"
	codeRegionMove            = "region-move-unfinished"
	codeInvalidRevision       = "invalid-profile-revision"
	codeInvalidStandbys       = "invalid-synchronous-standbys"
)

func databaseCodeDocs() []CodeDoc {
	return []CodeDoc{
		{CodeUnsupportedLayout, regions.SeverityError, "the profile requires another number of regions, or of replicas in a region"},
		{
			codeRegionMove, regions.SeverityWarning,
			"there is one region more than the profile's layout, which is allowed only during a move",
		},
		{
			CodeMemberNameTooLong, regions.SeverityWarning,
			"a member's name, which consists of its pod and cluster, is too long for the database",
		},
		{CodeMountInDataDirectory, regions.SeverityWarning, "a volume is mounted at or below a directory that the database manages"},
		{codeInvalidRevision, regions.SeverityError, "the profile has no such revision"},
		{codeInvalidStandbys, regions.SeverityError, "the profile does not allow so many synchronous standbys"},
		{codeInvalidParameter, regions.SeverityError, "a database parameter is malformed or too long, or the profile refuses it"},
		{codeDoubtfulValue, regions.SeverityWarning, "a parameter, name, authentication rule, repository or image is probably a mistake"},
		{codeInvalidAuthentication, regions.SeverityError, "a client authentication rule is malformed, or the profile refuses it"},
		{
			codeInvalidAccount, regions.SeverityError,
			"a database or role is malformed or repeated, has a reserved name, or would be a superuser",
		},
		{CodePasswordSecret, regions.SeverityWarning, "the manifests have a role's passwordSecret, but it cannot supply the password"},
		{CodeKubernetesTooOld, regions.SeverityWarning, "a pod needs a newer Kubernetes than spec.minKubernetesVersion"},
		{codeInvalidArchive, regions.SeverityError, "spec.archive is incomplete, or the profile refuses one of its options"},
		{codeNoArchive, regions.SeverityWarning, "the profile can archive to a backup repository, but the topology names none"},
		{codeImageOfOtherDatabase, regions.SeverityWarning, "the image's name is that of another built-in database than the profile's"},
		{codeUnsupportedVersion, regions.SeverityError, "the profile does not support the image of a sidecar or of the proxies"},
		{CodeEndpointNotServed, regions.SeverityWarning, "a patch or component keeps the connection string of spec.endpoints from working"},
		{CodeInvalidSchedule, regions.SeverityError, "a schedule or the monitor is incomplete, or cannot work with this topology"},
		{
			codeDoubtfulSchedule, regions.SeverityWarning,
			"spec.schedules omits the backups, or a drill probably cannot work as intended",
		},
		{codeInvalidThreads, regions.SeverityError, "the proxies cannot have that number of threads"},
		{codeEndpointNamespaces, regions.SeverityError, "spec.endpoints requires the same namespace in all clusters"},
	}
}

// maxConfigurationBytes limits spec.parameters and spec.clientAuthentication together, because they are sent in the URL of an exec.
const maxConfigurationBytes = 8 << 10

// databaseValidator checks what a profile declares about its configuration, sidecars, layout and certificates.
type databaseValidator struct{ validator }

func (c databaseValidator) validate() {
	c.validateRevision()
	c.warnImageOfOtherDatabase()
	c.warnDoubtfulDatabaseImages()
	c.warnLongMemberNames()
	c.validateConfiguration()
	c.validateFailoverTimeout()
	c.validateSynchronousStandbys()
	c.validateLogicalReplication()
	c.validateAccounts()
	c.validateHostNames()
	c.validateSidecars()
	c.validateCommonNames()
	c.validateArchive()
	c.validateEndpoints()
	c.validateEvictionWebhook()
	scheduleValidator(c).validate()
	c.validateReadReplicas()
}

func (c databaseValidator) validateRevision() {
	const path = "spec.profileRevision"
	switch own, latest := c.t.Spec.ProfileRevision, c.t.ProfileFacts().Topology.Revision; {
	case own == 0:
	case latest == 0:
		c.errorf(path, codeNotForProfile, "remove the field", "profile %q has no revisions", truncateForMessage(c.t.Spec.Profile))
	case own < 1 || own > latest:
		c.errorf(path, codeInvalidRevision, fmt.Sprintf("use %d, or upgrade quorate", latest), "%s must be from 1 to %d", path, latest)
	}
}

func (c databaseValidator) validateFailoverTimeout() {
	const path = "spec.failoverTimeout"
	value, rules := c.t.Spec.FailoverTimeout, c.t.ProfileFacts().Configuration
	timeout, err := time.ParseDuration(value)
	switch seconds := int(timeout / time.Second); {
	case value == "":
	case rules == nil || rules.FailoverSeconds == nil:
		c.errorf(path, codeNotForProfile, "remove the field", "profile %q does not support %s", truncateForMessage(c.t.Spec.Profile), path)
	case err != nil:
		c.validateDuration(path, value, 0)
	case timeout%time.Second != 0 || seconds < rules.FailoverSeconds.Min || seconds > rules.FailoverSeconds.Max:
		c.errorf(path, codeInvalidDuration, fmt.Sprintf("use whole seconds from %ds to %ds", rules.FailoverSeconds.Min,
			rules.FailoverSeconds.Max), "the profile does not support a failover timeout of %s", truncateForMessage(value))
	}
}

func (c databaseValidator) validateSynchronousStandbys() {
	const path = "spec.synchronousStandbys"
	switch count, rules := c.t.Spec.SynchronousStandbys, c.t.ProfileFacts().Configuration; {
	case count == 0 && c.isSet(path):
		c.errorf(path, codeInvalidStandbys, "remove the field", "%s cannot be 0: a commit always waits for a standby", path)
	case count == 0:
	case rules == nil || rules.MaxSynchronousStandbys == 0:
		c.errorf(path, codeNotForProfile, "remove the field", "profile %q does not support %s", truncateForMessage(c.t.Spec.Profile), path)
	case count < 1 || count > rules.MaxSynchronousStandbys:
		c.errorf(path, codeInvalidStandbys, "correct or remove the field", "%s must be from 1 to %d", path, rules.MaxSynchronousStandbys)
	}
}

func (c databaseValidator) validateLogicalReplication() {
	const path = "spec.logicalReplication"
	if rules := c.t.ProfileFacts().Configuration; c.t.UsesLogicalReplication() && (rules == nil || !rules.LogicalReplication) {
		c.errorf(path, codeNotForProfile, "remove the field", "profile %q does not support %s", truncateForMessage(c.t.Spec.Profile), path)
	}
	c.validateEnum(path, c.t.Spec.LogicalReplication, logicalReplicationModes())
}

const authenticationPath = "spec.clientAuthentication"

var parameterNamePattern = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.-]{0,127}$`)

func (c databaseValidator) validateConfiguration() {
	s, rules := c.t.Spec, c.t.ProfileFacts().Configuration
	if len(s.Parameters) > 0 && rules == nil {
		c.errorf(parametersPath, codeNotForProfile, "remove the field, and configure the database with spec.patches",
			"profile %q does not support %s", truncateForMessage(s.Profile), parametersPath)
	}
	if len(s.ClientAuthentication) > 0 && (rules == nil || len(rules.ClientAuthentication) == 0) {
		c.errorf(authenticationPath, codeNotForProfile, "remove the field", "profile %q does not support %s",
			truncateForMessage(s.Profile), authenticationPath)
	}
	if rules != nil {
		c.validateValues(rules)
	}
}

func (c databaseValidator) validateValues(rules *profiles.Configuration) {
	s := c.t.Spec
	rulesSize := len(strings.Join(s.ClientAuthentication, ""))
	size, seen := rulesSize, map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(s.Parameters)) {
		entry, path := name+"="+s.Parameters[name], fieldPath(parametersPath, name)
		reason := refusalReason(rules.Parameters, entry)
		switch size += len(entry); {
		case c.isUndecodable(path):
		case !parameterNamePattern.MatchString(name) || seen[strings.ToLower(name)]:
			c.errorf(path, codeInvalidParameter, "use letters, digits, dots, hyphens and underscores, and list each name once",
				"%q is not a valid, unique parameter name", truncateForMessage(name))
		case reason != "": // the value may be a secret
			c.errorf(path, codeInvalidParameter, "correct or remove the parameter", "parameter %s is refused: %s", name,
				texts.SafeLine(reason))
		}
		c.warnIfDoubtful(path, rules.Parameters, entry)
		seen[strings.ToLower(name)] = true
	}
	for i, rule := range s.ClientAuthentication {
		path, rule := indexPath(authenticationPath, i), strings.ReplaceAll(rule, "\t", " ")
		if reason := refusalReason(rules.ClientAuthentication, rule); reason != "" && !c.isUndecodable(path) {
			c.errorf(path, codeInvalidAuthentication, "correct or remove the rule", "the rule is refused: %s", texts.SafeLine(reason))
		}
		c.warnIfDoubtful(path, rules.ClientAuthentication, rule)
	}
	if size > maxConfigurationBytes {
		path, hint := parametersPath, "remove or shorten some of them"
		if 2*rulesSize > size {
			path, hint = authenticationPath, "merge rules, by listing several names in one or by naming a group"
		}
		c.errorf(path, codeInvalidParameter, hint, "the parameters and authentication rules have %d bytes; at most %d are allowed", size,
			maxConfigurationBytes)
	}
}

func (c databaseValidator) warnIfDoubtful(path string, rules []profiles.ValueRule, value string) {
	if reason := profiles.WarningReason(rules, value); reason != "" && !c.isUndecodable(path) && refusalReason(rules, value) == "" {
		c.warnf(path, codeDoubtfulValue, texts.SafeLine(reason), "the value of %s may not work", truncateForMessage(path))
	}
}

func refusalReason(rules []profiles.ValueRule, value string) string {
	if strings.ContainsFunc(value, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return "it must be a single line of printable characters"
	}
	return profiles.RefusalReason(rules, value)
}

func (c databaseValidator) validateSidecars() {
	const path = "spec.sidecars"
	var declared []profiles.Sidecar
	if c.t.UsesProfileManifests() {
		declared = c.t.ProfileFacts().Sidecars
	}
	names := lists.Map(declared, func(s profiles.Sidecar) string { return s.Name })
	for _, name := range lists.Difference(slices.Sorted(maps.Keys(c.t.Spec.Sidecars)), names) {
		hint := "remove it. Add your own containers with spec.patches, or in spec.base"
		if len(names) > 0 {
			hint = texts.SuggestName(name, names)
		}
		c.errorf(fieldPath(path, name), codeNotForProfile, hint, "the manifests of profile %q have no sidecar %q",
			truncateForMessage(c.t.Spec.Profile), truncateForMessage(name))
	}
	for _, want := range declared {
		c.validateSidecar(fieldPath(path, want.Name), want)
	}
}

func (c databaseValidator) validateSidecar(path string, want profiles.Sidecar) {
	workload, own := workloadValidator(c), c.t.Spec.Sidecars[want.Name]
	switch version := profiles.ImageVersion(own.Image); {
	case own.Image == "":
		c.errorf(path+".image", codeMissingImage, fmt.Sprintf("set `sidecars: {%s: {image: %s}}` under spec, with your registry",
			want.Name, want.Image), "%s.image is missing", path)
	case version != "" && semver.Compare(version, want.MinVersion) < 0:
		c.errorf(path+".image", codeUnsupportedVersion, "use "+want.MinVersion+" or newer", "%s %s is not supported", want.Name, version)
	default:
		workload.validateImage(path+".image", own.Image)
		c.warnIfDoubtful(path+".image", want.Images, own.Image)
	}
	if own.Storage.Size != "" {
		workload.validatePositiveQuantity(path+".storage.size", own.Storage.Size)
	}
	if own.Storage.ClassName != "" {
		workload.validateStorageClassName(path+".storage.className", own.Storage.ClassName)
	}
	workload.validateResourcesAt(path+".resources", c.t.SidecarOf(want.Name, regions.Cluster{}).Resources)
}

func (c databaseValidator) validateRequiredLayout() {
	want, profile := c.t.ProfileFacts().Layout, truncateForMessage(c.t.Spec.Profile)
	if c.hasCode(codeNoRegions, codeNoClusters, codeInvalidReplicas, codeMissingReplicas) || c.hasUndecodableUnder("spec.regions") {
		return
	}
	switch n := len(c.t.Spec.Regions) - len(lists.Filter(c.t.Spec.Regions, regions.Region.HasOnlyReadReplicas)); {
	case want.Regions == 0, n == want.Regions:
	case n == want.Regions+1:
		c.warnf("spec.regions", codeRegionMove, "once the new region has joined, remove the old one and apply again",
			"profile %q supports %d regions only while one is being moved", profile, n)
	default:
		c.errorf("spec.regions", CodeUnsupportedLayout, fmt.Sprintf("list %d regions", want.Regions),
			"profile %q requires %d regions, not %d: %s", profile, want.Regions, n, texts.SafeLine(want.Reason))
	}
	for i, r := range c.t.Spec.Regions {
		n := 0
		for _, pool := range lists.FlatMap(r.Clusters, c.t.MemberPools) {
			n += pool.Replicas
		}
		hint := "change the replica counts. To move to another cluster of the region, replace the cluster's entry, and set " +
			"`survive: {failure: none}` for that run"
		if pool := c.t.ReadPool(); pool != "" && n > want.ReplicasPerRegion {
			hint = "for more read capacity, set readReplicas, or run `quorate scale CLUSTER/" + truncateForMessage(pool) + "=N`. " +
				"Otherwise, " + hint
		} else if pool != "" {
			hint = "if you are removing the region's last read replica, delete the region from the topology. Otherwise, " + hint
		}
		if want.ReplicasPerRegion > 0 && n != want.ReplicasPerRegion && !r.HasOnlyReadReplicas() {
			c.errorf(indexPath("spec.regions", i), CodeUnsupportedLayout, hint,
				"region %q has %d replicas, but profile %q requires %d: %s", truncateForMessage(r.Name), n, profile, want.ReplicasPerRegion,
				texts.SafeLine(want.Reason))
		}
	}
}

// warnLongMemberNames only warns, so that a deployment that has such a member stays operable. No plan adds one.
func (c databaseValidator) warnLongMemberNames() {
	rule := c.t.ProfileFacts().MemberName
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, path string) {
		longest, most := "", 0
		for _, pool := range c.t.MemberPools(cl) {
			if name, excess := rule.Expand(regions.ReplicaID{Pool: pool.Name, Ordinal: pool.Replicas - 1}.Pod(),
				cl.Name); pool.Replicas > 0 &&
				excess > most {
				longest, most = name, excess
			}
		}
		if most > 0 {
			c.warnf(path+".name", CodeMemberNameTooLong, fmt.Sprintf("no plan installs this member: shorten the cluster's name to %d "+
				"characters, and keep the long one in \"context\". If it is already installed, do not rename it; move it to a new cluster",
				max(1, len(cl.Name)-most)),
				"the name of member %s is too long (%d bytes; at most %d): %s", texts.SafeValue(longest), len(longest), rule.MaxBytes,
				texts.SafeLine(rule.Reason))
		}
	})
}

// maxCommonNameLength is the limit of RFC 5280, which issuers enforce.
const maxCommonNameLength = 64

func (c databaseValidator) validateCommonNames() {
	zone := c.t.Spec.DNS.Zone
	for _, issued := range c.t.ProfileFacts().Certificates.Issued {
		if excess := len(issued.CommonName(zone)) - maxCommonNameLength; excess > 0 && !c.hasCode(codeInvalidDNSZone) {
			c.errorf("spec.dns.zone", codeInvalidDNSZone, fmt.Sprintf("use a zone of at most %d characters", len(zone)-excess),
				"the zone is too long for the common name of the certificate %q", issued.File)
		}
	}
}

func (c databaseValidator) validateEvictionWebhook() {
	const path = "spec.evictionWebhook"
	w := c.t.Spec.EvictionWebhook
	if w == nil {
		return
	}
	if c.t.Spec.Survive.Model == regions.ModelNone {
		c.errorf(path, codeNotForProfile, "set spec.survive.model, or remove the field", "without a quorum model, the webhook cannot "+
			"tell which evictions are safe")
	}
	if w.Image == "" {
		c.errorf(path+".image", codeMissingImage, "set it to an image of this quorate version", "%s.image is missing", path)
	} else {
		workloadValidator(c).validateImage(path+".image", w.Image)
	}
	c.validateEnum(path+".failurePolicy", w.FailurePolicy, webhookFailurePolicies())
	if limit := validation.DNS1035LabelMaxLength - len(regions.EvictionWebhookName("")); len(c.t.Metadata.Name) > limit {
		c.errorf("metadata.name", codeNameTooLong, fmt.Sprintf("use at most %d characters", limit), "the eviction webhook's Service "+
			"would have too long a name")
	}
}
