package adopt

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/startup"
)

// certRotatorProblems describes the CronJobs that reissue the database's certificates, with the command that deletes them. It also finds
// them if the database falls back to the generic profile.
func (f *clusterInventory) certRotatorProblems() []string {
	var out []string
	for _, sts := range f.statefulSets {
		if names := startup.ActiveRotators(f.certRotatorFor(sts), objectName(sts), f.CronJobs); len(names) > 0 {
			out = append(out, texts.SafeLine(fmt.Sprintf("CronJob %s %s. Before adding a cluster, run `kubectl --context %s -n %s "+
				"delete cronjob %s`. %s", strings.Join(names, ", "), startup.CertRotatorWarning, f.Context, f.Namespace, strings.Join(names,
				" "), startup.RotatorNextSteps)))
		}
	}
	return out
}

// certRotatorNotes returns certRotatorProblems, or a warning if a rotator could exist but CronJobs could not be listed.
func (f *clusterInventory) certRotatorNotes() []string {
	for _, sts := range f.statefulSets {
		if f.CronJobsForbidden && f.certRotatorFor(sts).Command != "" {
			return []string{"no permission to list CronJobs. Check manually that no CronJob rotates the database's certificates"}
		}
	}
	return f.certRotatorProblems()
}

// certRotatorFor returns the profile's rotator description, which is zero without TLS or if the profile has none.
func (f *clusterInventory) certRotatorFor(sts map[string]any) profiles.CertificateRotator {
	_, config := findDatabaseContainer(*f, sts)
	if config.certDir == "" {
		return profiles.CertificateRotator{}
	}
	facts, _ := profiles.Of(config.profile)
	return facts.CommandLine.Expansion.Rotator
}
