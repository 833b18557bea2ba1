package planner

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/startup"
)

// ClustersToCheckForRotators returns the clusters whose CronJobs a plan needs in UserSecrets.CronJobs.
func ClustersToCheckForRotators(in Input) []string {
	if !usesUserSecrets(in) || !in.Topology.Secure() || in.Profile.CommandLine.Expansion.Rotator.Command == "" {
		return nil
	}
	return lists.Map(in.availableObservations(), func(o Observation) string { return o.Cluster })
}

// checkCertificateRotators refuses a multi-region expansion while a CronJob would replace the certificates. `adopt --into` makes the same
// check, but `helm upgrade` can recreate the CronJob at any time. After the expansion it only warns, so that repairs and updates remain
// possible.
func checkCertificateRotators(ps *planState, b *planBuilder) {
	rotator := ps.Profile.CommandLine.Expansion.Rotator
	for _, s := range ps.clusters {
		if why := ps.UserSecrets.CronJobErrors[s.name]; why != "" && ps.expandingRegions {
			b.addNote(fmt.Sprintf("%s: could not check for CronJobs that rotate the certificates: %s. `quorate rbac --mode apply` prints "+
				"the permission to list them", s.name, texts.SafeLine(why)))
		}
		var names []string
		for _, p := range s.pools {
			for _, name := range startup.ActiveRotators(rotator, p.name, ps.UserSecrets.CronJobs[s.name]) {
				names = append(names, texts.SafeValue(name))
			}
		}
		if len(names) == 0 {
			continue
		}
		message := fmt.Sprintf("%s: CronJob %s %s", s.name, strings.Join(names, ", "), startup.CertRotatorWarning)
		hint := fmt.Sprintf("run `kubectl --context %s -n %s delete cronjob %s`. %s", ShellQuote(s.spec.Context), s.spec.Namespace,
			strings.Join(names, " "), startup.RotatorNextSteps)
		if ps.expandingRegions {
			b.addRefusal(Refusal{Code: "certificate-rotator", Cluster: s.name, Message: message, Hint: hint})
		} else {
			b.addNote(message + ". To prevent that, " + hint)
		}
	}
}
