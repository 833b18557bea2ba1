package adopt

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/kustomize/profiles"
	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

// rotatorProblems describes the CronJobs that reissue the database's certificates, with the command that deletes them. It also finds them
// if the database falls back to the generic profile.
func (f *collected) rotatorProblems() []string {
	var out []string
	for _, set := range f.sets {
		if names := startup.ActiveRotators(f.rotator(set), nameOf(set), f.CronJobs); len(names) > 0 {
			out = append(out, regions.OneLine(fmt.Sprintf("CronJob %s %s. Before adding a cluster, run `kubectl --context %s -n %s "+
				"delete cronjob %s`. %s", strings.Join(names, ", "), startup.RotatorRisk, f.Context, f.Namespace, strings.Join(names,
				" "), startup.RotatorNextSteps)))
		}
	}
	return out
}

// rotatorNotes returns certRotatorProblems, or a warning if a rotator could exist but CronJobs could not be listed.
func (f *collected) rotatorNotes() []string {
	for _, set := range f.sets {
		if f.CronJobsForbidden && f.rotator(set).Command != "" {
			return []string{"no permission to list CronJobs. Check manually that no CronJob rotates the database's certificates"}
		}
	}
	return f.rotatorProblems()
}

// rotator returns the profile's rotator description, which is zero without TLS or if the profile has none.
func (f *collected) rotator(set map[string]any) profiles.CertificateRotator {
	_, how := mainContainer(*f, set)
	if how.certificates == "" {
		return profiles.CertificateRotator{}
	}
	facts, _ := profiles.Of(how.profile)
	return facts.Running.Spread.Rotator
}
