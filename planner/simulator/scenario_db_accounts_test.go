package simulator

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/accounts"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

const shopSecret = "bank-role-shop"

func (w testTopology) withShop(passwordSecret string) testTopology {
	return w.withEdit(func(t *regions.Topology) {
		t.Spec.Roles = []regions.DeclaredRole{{Name: "shop", PasswordSecret: passwordSecret}}
		t.Spec.Databases = []regions.DeclaredDatabase{{Name: "shop", Owner: "shop"}}
	})
}

func (f *testSimulator) preparePasswordRotation(w testTopology, id string) *preparedRun {
	return f.prepareWithEvidence(f.observeInput(w, id), id, func(in planner.Input) *planner.Plan {
		return planner.BuildPasswordRotation(in, planner.PasswordRotation{Role: "shop"})
	})
}

// workingPassword fails unless every cluster has the same Secret, with the replicas' CAs and a password that the database accepts.
func (f *testSimulator) workingPassword() (password string) {
	f.t.Helper()
	f.readLocked(func() {
		first := f.clusters["west"].namedSecrets[shopSecret]
		password = first[accounts.KeyPassword]
		assert.Check(f.t, accounts.Accepts(f.declaredDatabase().accounts.verifiers["shop"], password))
		assert.Check(f.t, first[accounts.KeyNextPassword] == "" && strings.Contains(first["uri"], password))
		for _, name := range f.clusterNames() {
			assert.Check(f.t, maps.Equal(f.clusters[name].namedSecrets[shopSecret], first), name)
		}
	})
	for _, state := range planner.ReachableStates(f.observeInput(postgresTopology(), "read").Observed) {
		assert.Check(f.t, f.clusters[state.Cluster].namedSecrets[shopSecret][accounts.KeyCA] == state.Certificates.Trusted, state.Cluster)
	}
	return password
}

func (f *testSimulator) setPassword(name, password string, clusters ...string) {
	f.mutateLocked(func() {
		for _, cluster := range clusters {
			if c := f.clusters[cluster]; password == "" {
				delete(c.namedSecrets, name)
			} else {
				c.namedSecrets[name] = map[string]string{accounts.KeyPassword: password, accounts.KeyNextPassword: password}
			}
		}
	})
}

func (f *testSimulator) setVerifier(verifier string) {
	f.mutateLocked(func() { f.declaredDatabase().accounts.verifiers["shop"] = verifier })
}

func settingNames(p *planner.Plan) string {
	return strings.Join(lists.Map(p.Settings, func(c planner.SettingChange) string { return c.Name }), "; ")
}

func TestDeclaredPasswords(t *testing.T) {
	w, all := postgresTopology().withShop(""), []string{"north", "east", "west"}
	const change = "role shop: password"
	apply := func(f *testSimulator, w testTopology, changes string) string {
		f.t.Helper()
		c := f.prepareApply(w, fmt.Sprint("apply", f.rng.Uint32()))
		assert.Equal(f.t, settingNames(c.plan), changes)
		f.mustRun(c)
		assert.Assert(f.t, f.prepareApply(w, "again").plan.Empty())
		return f.workingPassword()
	}
	runScenarios(t, map[string]func(*testSimulator){
		"Secrets that differ do not change the password, even as a majority": func(f *testSimulator) {
			first := apply(f, w, "")
			for _, password := range []string{"planted", ""} {
				f.setPassword(shopSecret, password, "north", "west")
				assert.Equal(f.t, apply(f, w, ""), first)
			}
			f.assertNoRestartsExcept()
		},
		"a comparison that fails once defers nothing": func(f *testSimulator) {
			apply(f, w, "")
			for _, kind := range []evidence.Kind{evidence.Accounts, evidence.Configuration} {
				in := f.observeInput(w, "slow")
				in.Evidence = in.Evidence.With(kind, evidence.Result{Status: evidence.Failed, Cause: "timed out"})
				assert.Check(f.t, len(planner.Build(in).Held) > 0, kind)
				plan := f.prepareWithEvidence(in, "retried", planner.Build).plan
				assert.Check(f.t, plan.Empty() && len(plan.Held) == 0, "%s: %+v", kind, plan.Held)
			}
		},
		"a restored or changed password is set again, and a lost one is replaced": func(f *testSimulator) {
			first := apply(f, w, "")
			f.setVerifier("md5earlier")
			assert.Equal(f.t, apply(f, w, change), first)
			f.setPassword(shopSecret, "", all...)
			assert.Assert(f.t, apply(f, w, change) != first)
		},
		"an adopted role keeps its password until a rotation": func(f *testSimulator) {
			apply(f, w, "")
			f.setVerifier("md5theirs")
			f.setPassword(shopSecret, "", all...)
			f.setPassword(shopSecret, "planted", "east")
			c := f.prepareApply(w, "adopt")
			assert.Equal(f.t, len(c.plan.Held), 1)
			_ = c.executePlan() // it reports the deferred step
			assert.Equal(f.t, f.declaredDatabase().accounts.verifiers["shop"], "md5theirs")
			f.mustRun(f.preparePasswordRotation(w, "rotate"))
			assert.Assert(f.t, f.workingPassword() != "planted")
		},
		"a supplied password needs a majority": func(f *testSimulator) {
			first, supplied := apply(f, w, ""), postgresTopology().withShop("mine")
			f.setPassword("mine", "p:@/ w", "east")
			assert.Equal(f.t, apply(f, supplied, ""), first)
			f.setPassword("mine", "other", "east", "west")
			assert.Equal(f.t, apply(f, supplied, change), "other")
		},
		"a change after the plan is not approved": func(f *testSimulator) {
			apply(f, w, "")
			f.setPassword(shopSecret, "", "east")
			c := f.prepareApply(w, "stale")
			f.setVerifier("md5emergency")
			assert.Assert(f.t, c.executePlan() != nil)
			assert.Equal(f.t, f.declaredDatabase().accounts.verifiers["shop"], "md5emergency")
		},
		"a rotation without a region is finished without a second password": func(f *testSimulator) {
			first := apply(f, w, "")
			away := lists.Difference(all, []string{f.declaredDatabase().leader.Cluster})[0]
			f.mutateLocked(func() { f.clusters[away].apiUnreachable = true })
			c := f.preparePasswordRotation(w, "partial")
			assert.Equal(f.t, len(c.plan.Held), 1)
			_ = c.executePlan() // it reports the deferred step
			verifier := f.declaredDatabase().accounts.verifiers["shop"]
			_ = f.preparePasswordRotation(w, "still-partial").executePlan()
			f.mutateLocked(func() { f.clusters[away].apiUnreachable = false })
			f.mustRun(f.preparePasswordRotation(w, "finish"))
			assert.Assert(f.t, f.workingPassword() != first && f.declaredDatabase().accounts.verifiers["shop"] == verifier)
		},
		"a problem with a role blocks no other change, and a rollback changes no password": func(f *testSimulator) {
			first, supplied := apply(f, w, ""), postgresTopology().withShop("mine")
			f.setPassword(shopSecret, "", all...)
			f.setPassword("mine", "other", "east")
			assert.Equal(f.t, f.prepareApply(supplied, "alone").plan.Refusals[0].Code, "account-refused")
			plan := f.prepareApply(supplied.withParameter("200"), "with-parameter").plan
			assert.Assert(f.t, len(plan.Refusals) == 0 && len(plan.Held) == 1 && len(plan.Steps) > 0)
			f.setPassword("mine", "other", all...)
			in := f.observeInput(supplied, "back")
			in.IsRollback = true
			assert.Assert(f.t, f.prepareWithEvidence(in, "back", planner.Build).plan.Empty())
			assert.Assert(f.t, accounts.Accepts(f.declaredDatabase().accounts.verifiers["shop"], first))
		},
		"clients trust a new CA before the replicas use it": func(f *testSimulator) {
			apply(f, w, "")
			before := maps.Clone(f.clusters["east"].namedSecrets[shopSecret])
			f.mustRun(f.prepareRotationOrNoop(w, "begin", planner.RotateCA))
			f.workingPassword()
			f.mutateLocked(func() { f.clusters["east"].namedSecrets[shopSecret] = before })
			c := f.prepareRotationOrNoop(w, "finish", planner.RotateFinish)
			position := func(hook string) int {
				return slices.IndexFunc(c.plan.Steps, func(s planner.Step) bool { return s.Payload.Hook == hook })
			}
			assert.Assert(f.t, 0 <= position(planner.HookAccounts) && position(planner.HookAccounts) < position(planner.HookCertificates))
			f.mustRun(c)
			f.workingPassword()
		},
	})
}

func TestCrashWithDeclaredRoles(t *testing.T) {
	t.Parallel()
	w := postgresTopology().withShop("")
	install, works := func(f *testSimulator) { f.mustApply(w, "install") }, func(f *testSimulator) { f.workingPassword() }
	runCrashTests(t, []commandCase{
		{name: "install", target: w, setup: func(*testSimulator) {}, verify: works},
		{name: "declare", target: w, setup: func(f *testSimulator) { f.mustApply(postgresTopology(), "install") }, verify: works},
		{name: "add-region", target: withFourthRegion(w, 1), setup: install, verify: works},
		{name: "rotate-password", target: w, setup: install, verify: works, newRun: func(f *testSimulator, id string) *preparedRun {
			return f.preparePasswordRotation(w, id)
		}},
		{name: "rotate-ca", target: w, setup: install, verify: works, newRun: func(f *testSimulator, id string) *preparedRun {
			return f.prepareRotationOrNoop(w, id, planner.RotateCA)
		}},
	}, 1, []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite},
		func(f *testSimulator, k commandCase) *preparedRun { return k.prepareRun(f, "killed") },
		func(f *testSimulator, k commandCase) { f.mustRun(k.prepareRun(f, "again")) })
}
