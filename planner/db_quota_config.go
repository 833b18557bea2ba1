package planner

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// quotaFlagPattern matches the data quota flag in an argument list as fmt prints it. It captures the number of bytes.
func quotaFlagPattern(profile profiles.Profile) *regexp.Regexp {
	return regexp.MustCompile(regexp.QuoteMeta(profile.Topology.DataQuota.Flag) + `[= ](\d+)`)
}

// configuredQuota returns the quota in bytes that a pod template sets by flag or environment variable, or else the default. It is 0
// if the database has none, or if the value may come from a ConfigMap, a Secret or a configuration file. It is not taken from the
// topology, since a patch or the base may set it too.
func configuredQuota(t *regions.Topology, profile profiles.Profile, template map[string]any) int64 {
	rules := profile.Topology.DataQuota
	if rules.Flag == "" || template == nil {
		return 0
	}
	pods, _ := startup.ParsePodTemplate(template, "", "", "") // an invalid template has no containers
	start, recognised := pods.FindInvocation()
	if _, found := start.Setting(profile.CommandLine.ConfigFile); recognised && found {
		return 0
	}
	value, found := start.Setting(rules.Flag)
	container := databaseContainer(template, t, profile)
	if !found { // the command may be a wrapper that passes its arguments and environment on
		value, found = quotaInContainer(profile, container)
	}
	quota, err := strconv.ParseInt(value, 10, 64)
	switch {
	case container == nil, !found && container["envFrom"] != nil, found && (err != nil || quota < 0):
		return 0
	case quota == 0:
		return regions.QuantityBytes(rules.Default)
	}
	return quota
}

func quotaInContainer(profile profiles.Profile, container map[string]any) (value string, found bool) {
	rules := profile.Topology.DataQuota
	if flags := quotaFlagPattern(profile).FindAllStringSubmatch(fmt.Sprint(container["command"], container["args"]), -1); flags != nil {
		return flags[len(flags)-1][1], true // the last flag wins
	}
	name := profile.CommandLine.VariableFor(rules.Flag)
	variables, _ := container["env"].([]any)
	for _, item := range variables {
		if variable, _ := item.(map[string]any); variable["name"] == name {
			value, _ = variable["value"].(string)
			found = true
		}
	}
	return value, found
}

// WithConfiguredQuotas fills in the quota of members whose version does not report it, from the template that their pod runs.
func WithConfiguredQuotas(
	t *regions.Topology, profile profiles.Profile, members []dboutput.QuotaUsage, states ...regions.ClusterState,
) []dboutput.QuotaUsage {
	if !slices.ContainsFunc(members, func(m dboutput.QuotaUsage) bool { return m.Quota == 0 }) {
		return members
	}
	out := slices.Clone(members)
	for _, state := range states {
		for _, pod := range state.AllPods() {
			host := CurrentHostname(t, state, pod.ID)
			if at := slices.IndexFunc(out, func(m dboutput.QuotaUsage) bool { return m.Host == host && m.Quota == 0 }); at >= 0 {
				out[at].Quota = configuredQuota(t, profile, templateOfPod(state, pod))
			}
		}
	}
	return out
}

// LivenessWindowSeconds returns the shortest time for which a replica may be unresponsive before its liveness probe restarts it, or 0 if
// there is no such probe. TCP probes are ignored, because a member still accepts connections during defragmentation.
func LivenessWindowSeconds(t *regions.Topology, profile profiles.Profile, states []regions.ClusterState) int {
	const defaultFailures, defaultPeriod = 3, 10
	var windows []int
	for _, state := range states {
		for _, sts := range state.StatefulSets {
			template := NewestTemplate(sts)
			pods, _ := startup.ParsePodTemplate(template, "", "", "") // an invalid template has no containers
			for _, c := range pods.Spec.Containers {
				if p := c.LivenessProbe; p != nil && p.TCPSocket == nil && c.Name == databaseContainer(template, t, profile)["name"] {
					failures, period := cmp.Or(p.FailureThreshold, defaultFailures), cmp.Or(p.PeriodSeconds, defaultPeriod)
					windows = append(windows, int(failures)*int(max(period, p.TimeoutSeconds)))
				}
			}
		}
	}
	if len(windows) == 0 {
		return 0
	}
	return slices.Min(windows)
}
