package adopt

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// generateTopology returns a commented topology with the strongest survival goal that the layout meets. The error lists the validation
// errors.
func generateTopology(clusters []clusterInventory, statefulSets []string, db detectedDatabase, o Options) ([]byte, regions.Failure, error) {
	name := cmp.Or(o.Name, statefulSets[0])
	draft := formatTopology(clusters, statefulSets, db, o, name, "")
	t, problems := load.Parse([]byte(draft), "topology.yaml")
	if errs := problems.Errors(); len(errs) > 0 {
		return nil, "", fmt.Errorf("cannot generate a valid topology from the running database: %w", errs)
	}
	t.Spec.Survive.Failure = regions.DeclaredLayout(t).StrongestGoal(t.Spec.Survive.Failure) // the default ignores the system ranges
	return []byte(formatTopology(clusters, statefulSets, db, o, name, formatSurvivalGoal(t, db))), t.Spec.Survive.Failure, nil
}

func formatSurvivalGoal(t *regions.Topology, db detectedDatabase) string {
	s := t.Spec.Survive
	if s.Model == regions.ModelNone {
		return `  # No survival goal: quorate does not know this database's quorum model. If all replicas vote in a single group
  # (etcd, ZooKeeper), set model: quorum-group; quorate then computes the strongest goal that the layout meets.
  survive: {model: none}
`
	}
	if db.expanding {
		return fmt.Sprintf(`  # The strongest survival goal that the new layout meets. quorate status reports when data placement satisfies it.
  survive: {failure: %s, voters: %d}
`, s.Failure, s.Voters)
	}
	model := ""
	if !db.isRecognised() {
		model = "model: " + db.model + ", "
	}
	return fmt.Sprintf(`  # The strongest survival goal that this layout meets in steady state. It is not read from the database: check that
  # the database's replication settings (such as zone configurations) also meet it.
  survive: {%sfailure: %s, voters: %d}
`, model, s.Failure, s.Voters)
}

func formatTopology(clusters []clusterInventory, statefulSets []string, db detectedDatabase, o Options, name, survive string) string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	if db.expanding {
		line("# Target multi-region topology of %s. Applying it restarts each replica once, then adds the new replicas. Preview with "+
			"`quorate plan`.", name)
	} else {
		line("# Current topology of %s. Applying it does not restart any pod. Preview with `quorate plan`.", name)
	}
	line("apiVersion: %s\nkind: %s\nmetadata: {name: %s}\nspec:", regions.APIVersion, regions.Kind, formatYAMLScalar(name))
	line("  profile: %s\n  base: ./base", db.profile)
	switch {
	case db.image != "":
		line("  image: %s\n"+
			"  container: %s # the container that runs this image", formatYAMLScalar(db.image), formatYAMLScalar(db.container))
	case db.container != "":
		line("  container: %s # the database container; its image is set in the base", formatYAMLScalar(db.container))
	}
	writeHostNameSettings(line, db)
	writeTLSSettings(line, db)
	line("  locality: {zone: none} # availability zone awareness is configured in the base")
	switch {
	case survive != "":
		b.WriteString(survive)
	case db.model != "" && !db.isRecognised():
		line("  survive: {model: %s}", formatYAMLScalar(db.model))
	}
	writeDNSSettings(line, db, o)
	line("  regions:")
	writeRegions(line, clusters, name, statefulSets)
	return b.String()
}

func writeHostNameSettings(line func(string, ...any), db detectedDatabase) {
	switch {
	case db.expanding:
		line("  # quorate passes each replica its cross-cluster DNS name, its join addresses and its region as environment variables.")
		line("  spread: %s", regions.RegionExpansionEnabled)
		line("  components: [./%s] # patches the database command to use those variables", expansionComponentDir)
		if db.profileFacts().Members.InitialListFlag != "" {
			line("  membership: %s # quorate adds and removes members, one at a time", regions.MembershipDynamic)
		}
	case db.advertised != "":
		line("  # The host names that the replicas already advertise to each other. They do not change.")
		line("  advertised: %s", formatYAMLScalar(db.advertised))
	}
}

func writeTLSSettings(line func(string, ...any), db detectedDatabase) {
	switch {
	case !db.isRecognised():
	case db.tlsFiles != regions.TLSFiles{}:
		line("  # The existing certificates are kept. quorate runs its client commands in the database container, with these files.")
		line("  tls: {mode: secret, files: {ca: %s, cert: %s, key: %s}}", db.tlsFiles.CA, db.tlsFiles.Cert, db.tlsFiles.Key)
	case db.certDir == "" && db.profileFacts().Certificates.Optional:
		line("  tls: {mode: disabled} # matches the running database")
	case db.certDir == "":
		line("  tls: {mode: disabled} # matches the running database; TLS cannot be enabled by a rolling update")
	default:
		line("  # The existing certificates are kept. quorate runs its client commands in the database container, with the root user's " +
			"certificate.")
		line("  tls: {mode: secret, directory: %s}", formatYAMLScalar(db.certDir))
	}
}

func writeDNSSettings(line func(string, ...any), db detectedDatabase, o Options) {
	if db.expanding {
		line("  # Replicas address each other as <pod>.<cluster>.<zone>, so every cluster must resolve this DNS zone: see `quorate dns " +
			"stub`.")
	} else {
		line("  # Replicas keep their current host names. Each also gets the name <pod>.<cluster>.<zone> in this DNS zone, which " +
			"clients can use.")
		line("  # After restarting a replica, quorate checks that this name resolves before it restarts the next replica.")
	}
	line("  dns:\n    zone: %s", formatYAMLScalar(o.Zone))
	if len(o.DNSServers) == 0 {
		line("    # No DNS server serves this zone yet, and `quorate apply` needs one (except in a sandbox). Run `quorate dns serve` " +
			"where pods")
		line("    # can reach it and add its address here, for example authorities: [\"10.0.0.53:53\"]. Alternatively, set " +
			"publish.serve.inCluster.")
		return
	}
	line("    authorities: [%s]", strings.Join(lists.Map(o.DNSServers, strconv.Quote), ", "))
}

func writeRegions(line func(string, ...any), clusters []clusterInventory, name string, statefulSets []string) {
	var order []string
	for _, c := range clusters {
		if !slices.Contains(order, c.Region) {
			order = append(order, c.Region)
		}
	}
	for _, region := range order {
		line("    - name: %s\n      clusters:", formatYAMLScalar(region))
		for _, c := range clusters {
			if c.Region != region {
				continue
			}
			line("        - name: %s\n          context: %s\n          namespace: %s", formatYAMLScalar(c.Name),
				formatYAMLScalar(c.Context),
				formatYAMLScalar(c.Namespace))
			if c.Domain != regions.ClusterDomain {
				line("          domain: %s", formatYAMLScalar(c.Domain))
			}
			line("          %s", formatReplicaCounts(c, name, statefulSets))
			if zones := replicaZones(c); len(zones) > 0 {
				line("          zones: [%s]", strings.Join(lists.Map(zones, formatYAMLScalar), ", "))
			}
			if len(c.patches) > 0 {
				line("          patches:\n            %s", strings.Join(c.patches, "\n            "))
			}
		}
	}
}

// formatReplicaCounts uses replicas if the only StatefulSet has the deployment's name, and pools otherwise.
func formatReplicaCounts(c clusterInventory, name string, statefulSets []string) string {
	if len(statefulSets) == 1 && statefulSets[0] == name {
		return fmt.Sprintf("replicas: %d", c.replicaCounts[name])
	}
	var pools []string
	for _, sts := range slices.Sorted(maps.Keys(c.replicaCounts)) {
		pools = append(pools, fmt.Sprintf("%s: %d", formatYAMLScalar(sts), c.replicaCounts[sts]))
	}
	return "pools: {" + strings.Join(pools, ", ") + "}"
}

// replicaZones returns the distinct availability zones of the replicas in ordinal order, or nil if any is unknown.
func replicaZones(c clusterInventory) []string {
	var zones []string
	for _, sts := range c.statefulSets {
		for ordinal := range nestedInt(sts, 1, "spec", "replicas") {
			zone := ""
			for _, pod := range c.Pods {
				if objectName(pod) == fmt.Sprintf("%s-%d", objectName(sts), ordinal) {
					zone = c.NodeZones[nestedString(pod, "spec", "nodeName")]
				}
			}
			if zone == "" {
				return nil
			}
			if !slices.Contains(zones, zone) {
				zones = append(zones, zone)
			}
		}
	}
	return zones
}

// formatYAMLScalar quotes a string if needed, so that YAML reads it back unchanged.
func formatYAMLScalar(s string) string {
	out, err := yaml.Marshal(s)
	if err != nil || strings.Contains(strings.TrimSuffix(string(out), "\n"), "\n") || strings.ContainsAny(s, "{}[],#") {
		return fmt.Sprintf("%q", s)
	}
	return strings.TrimSuffix(string(out), "\n")
}
