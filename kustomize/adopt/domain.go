package adopt

import (
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// inferDomain derives an unknown cluster domain from the host names in the database's command, or assumes the default.
func (f *collected) inferDomain() {
	if f.Domain != "" {
		return
	}
	own := regexp.MustCompile(`\.` + regexp.QuoteMeta(f.Namespace) + `\.svc\.([a-z0-9]([-a-z0-9.]*[a-z0-9])?)`)
	var found []string
	for _, set := range f.sets {
		for _, container := range items(set, "spec", "template", "spec", "containers") {
			said := slices.Concat(texts(container, "command"), texts(container, "args"))
			for _, e := range items(container, "env") {
				said = append(said, text(e, "value"))
			}
			for _, m := range own.FindAllStringSubmatch(strings.Join(said, " "), -1) {
				found = append(found, m[1])
			}
		}
	}
	if len(found) > 0 && same(found) {
		f.Domain = found[0]
		return
	}
	f.Domain, f.domainGuessed = regions.ClusterDomain, true
}

// settleDomain replaces {domain} in the advertised name if all clusters have the same domain.
func (db *database) settleDomain(clusters []collected) {
	if !strings.Contains(db.advertised, "{domain}") {
		return
	}
	var domains []string
	for _, c := range clusters {
		domains = append(domains, c.Domain)
	}
	if same(domains) {
		db.advertised = strings.ReplaceAll(db.advertised, "{domain}", domains[0])
	}
	if slices.ContainsFunc(clusters, func(c collected) bool { return c.domainGuessed }) {
		db.notes = append(db.notes, "could not read the cluster DNS configuration, so the cluster domain is assumed to be "+
			regions.ClusterDomain+". If a cluster uses another domain, correct spec.advertised in topology.yaml")
	}
}
