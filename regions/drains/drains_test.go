package drains

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

func TestLeaseHolderRules(t *testing.T) {
	t.Parallel()
	const expiry = time.Hour
	for _, c := range []struct {
		holder, taker, next string
		wait                time.Duration
	}{
		{"", "run", "run", 0},
		{"", "drain:1", "drain:1", runHeadStart},
		{"run", "run", "run", 0},
		{"run", "drain:1", "drain:1", expiry},
		{"ended", "run", "run", 0},
		{"drain:1", "run", "run", expiry},
		{"drain:1", "drain:2", "drain:2", expiry},
		{"run+drain:", "drain:1", "run+drain:1", 0},
		{"run+drain:", "run", "run", offerWindow},
		{"run+drain:", "other", "other", expiry},
		{"run+drain:1", "drain:1", "run+drain:1", 0},
		{"run+drain:1", "drain:2", "run+drain:2", expiry},
		{"run+drain:1", "run", "run", expiry},
		{"ended+drain:1", "run", "run", expiry},
	} {
		next, wait := ParseHolder(c.holder).Acquire(c.taker, "ended", expiry)
		assert.Check(t, next.String() == c.next && wait == c.wait, "%+v: %s after %s", c, next, wait)
	}
	for _, c := range [][3]string{
		{"run", "run", ""}, {"run+drain:", "run", ""}, {"run+drain:1", "run", "drain:1"}, {"run+drain:1", "drain:1", "run"},
	} {
		assert.Equal(t, ParseHolder(c[0]).Release(c[1]).String(), c[2])
	}
}

func TestWebhookHealth(t *testing.T) {
	t.Parallel()
	now := time.Unix(1_800_000_000, 0)
	for i, c := range []struct {
		want State
		edit func(*regions.EvictionWebhookState)
	}{
		{Coordinated, func(*regions.EvictionWebhookState) {}},
		{Unknown, func(w *regions.EvictionWebhookState) { *w = regions.EvictionWebhookState{Forbidden: true} }},
		{Down, func(w *regions.EvictionWebhookState) { w.Server.Ready = 0 }},
		{Down, func(w *regions.EvictionWebhookState) { w.Report.Reached = false }},
		{Down, func(w *regions.EvictionWebhookState) { w.Report.Probed = now.Add(-time.Hour) }},
		{Degraded, func(w *regions.EvictionWebhookState) { w.Server.Ready = 1 }},
		{Degraded, func(w *regions.EvictionWebhookState) { w.Report.BlockProblem = "no PodDisruptionBudget" }},
		{Degraded, func(w *regions.EvictionWebhookState) { w.Report.FormatVersion = "1.0" }},
		{Degraded, func(w *regions.EvictionWebhookState) { w.Report.Problem = "a cluster is unreachable" }},
		{Degraded, func(w *regions.EvictionWebhookState) { w.Report.CertificateExpires = now.AddDate(0, 1, 0) }},
		{Degraded, func(w *regions.EvictionWebhookState) { w.Server.Credentials = []regions.Credential{{Due: "expired"}} }},
	} {
		w := &regions.EvictionWebhookState{
			Server: regions.DNSServerState{Exists: true, Desired: 2, Ready: 2},
			Report: regions.EvictionWebhookReport{Probed: now, Reached: true, CertificateExpires: now.AddDate(1, 0, 0)},
		}
		c.edit(w)
		assert.Equal(t, HealthOf(regions.ClusterState{Webhook: w}, nil, now).State, c.want, i)
	}
}

func TestUnadmittedEvictions(t *testing.T) {
	t.Parallel()
	at, id := time.Unix(1_800_000_000, 0), regions.ReplicaID{Cluster: "a", Pool: "db"}
	admitted := func(uid string, before time.Duration) regions.EvictionWebhookReport {
		return regions.EvictionWebhookReport{Admitted: []regions.EvictionRecord{NewRecord(id, uid, at.Add(-before))}}
	}
	evicted := Pod{ID: id, UID: "1", Evicted: at}
	assert.Check(t, !IsUnadmitted(evicted, admitted("1", time.Second)))
	assert.Check(t, !IsUnadmitted(Pod{ID: id, UID: "1", Terminating: true}, admitted("2", 0)), "a deletion")
	assert.Check(t, !IsUnadmitted(evicted, regions.EvictionWebhookReport{FormatVersion: "1.0"}), "it records no admissions")
	assert.Check(t, IsUnadmitted(evicted, admitted("2", 0)), "the admission of another pod")
	assert.Check(t, IsUnadmitted(evicted, admitted("1", 5*time.Minute)), "an admission that has expired")

	witness := regions.ClusterState{Cluster: "b", Webhook: &regions.EvictionWebhookState{}}
	witness.Webhook.Report.Unadmitted = []regions.EvictionRecord{
		NewRecord(id, "1", at), {Cluster: "c", Pod: "db-0", Time: at}, {Cluster: "a", Pod: "forged", Time: at},
	}
	for age, want := range map[time.Duration]struct {
		state  State
		listed int
	}{time.Minute: {Degraded, 1}, 2 * time.Hour: {Coordinated, 1}, 100 * time.Hour: {Coordinated, 0}} {
		now := at.Add(age)
		h := HealthOf(regions.ClusterState{Cluster: "a", Pods: []regions.PodState{{ID: id}}, Webhook: &regions.EvictionWebhookState{
			Server: regions.DNSServerState{Exists: true, Desired: 2, Ready: 2},
			Report: regions.EvictionWebhookReport{Probed: now, Reached: true, CertificateExpires: now.AddDate(1, 0, 0)},
		}}, []regions.ClusterState{witness, witness}, now)
		assert.Check(t, h.State == want.state && len(h.Unadmitted) == want.listed, age)
	}
}
