package simulator

import (
	"cmp"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// hazard is a condition that one safety check must detect.
type hazard struct {
	// introduce makes the hazard appear for a run that is already planned.
	introduce func(hazardScene)
	// impossible, if set, returns why the hazard cannot affect a plan, although the check applies to it.
	impossible func(hazardScene) string
	// waits is set if the engine waits for the hazard to pass, so that a new plan need not be refused.
	waits bool
	// isReal is set if the hazard changes the deployment, and not only what a run observes.
	isReal bool
}

// hazardScene is a planned run, and the means to change what it observes.
type hazardScene struct {
	*preparedRun
	check    planner.AppliedCheck
	pausedAt int // the number of events before the run was paused
}

func (s hazardScene) editState(edit func(*regions.ClusterState)) {
	s.sim.mutateLocked(func() { s.sim.queries.editState = edit })
}

func (s hazardScene) editStatefulSets(edit func(*regions.StatefulSetState)) {
	s.editState(func(state *regions.ClusterState) {
		state.StatefulSets = slices.Clone(state.StatefulSets)
		for i := range state.StatefulSets {
			edit(&state.StatefulSets[i])
		}
	})
}

func (s hazardScene) editPods(edit func(*regions.PodState)) {
	s.editState(func(state *regions.ClusterState) {
		state.Pods = slices.Clone(state.Pods)
		for i := range state.Pods {
			edit(&state.Pods[i])
		}
	})
}

// editRevisions edits the pod spec and the database's container in the templates that the replicas run.
func (s hazardScene) editRevisions(edit func(spec, container map[string]any)) {
	editRevision := func(r regions.Revision) regions.Revision {
		r.Template = withEditedPodSpec(r.Template, edit)
		return r
	}
	s.editStatefulSets(func(sts *regions.StatefulSetState) { sts.Revisions = lists.Map(sts.Revisions, editRevision) })
	if s.editReplannedInput != nil { // the operation's fixture replaces the revisions
		s.editInput(func(in *planner.Input) {
			for _, o := range in.Observed {
				o.State.StatefulSets[0].Revisions = lists.Map(o.State.StatefulSets[0].Revisions, editRevision)
			}
		})
	}
}

func withEditedPodSpec(template map[string]any, edit func(spec, container map[string]any)) map[string]any {
	template, spec := maps.Clone(template), maps.Clone(template["spec"].(map[string]any))
	containers := slices.Clone(spec["containers"].([]any))
	container := maps.Clone(containers[0].(map[string]any))
	containers[0], spec["containers"], template["spec"] = container, containers, spec
	edit(spec, container)
	return template
}

// editInput changes what a new plan is built from: an option that was harmless before, or a result that the simulator does not model.
func (s hazardScene) editInput(edit func(*planner.Input)) {
	previous := s.editReplannedInput
	s.editReplannedInput = func(in planner.Input) planner.Input {
		if previous != nil {
			in = previous(in)
		}
		edit(&in)
		return in
	}
}

func (s hazardScene) editSpec(edit func(*regions.Spec)) {
	s.editInput(func(in *planner.Input) { in.Topology = new(*in.Topology); edit(&in.Topology.Spec) })
}

// editOutput replaces a pattern in the output of one of the profile's commands.
func (s hazardScene) editOutput(hook profiles.Hook, pattern, replacement string) {
	s.sim.mutateLocked(func() {
		s.sim.queries.exec = func(argv []string, result *rollout.ExecResult) error {
			if runsHook(argv, hook) {
				result.Stdout = regexp.MustCompile(pattern).ReplaceAllString(result.Stdout, replacement)
			}
			return nil
		}
	})
}

func runsHook(argv []string, hook profiles.Hook) bool {
	return !slices.ContainsFunc(hook.Argv, func(word string) bool { return !strings.Contains(word, "{") && !slices.Contains(argv, word) })
}

var errQueryTimedOut = errors.New("the query timed out")

func (f *testSimulator) failCommands(failing ...profiles.Hook) {
	f.mutateLocked(func() {
		f.queries.exec = func(argv []string, _ *rollout.ExecResult) error {
			if slices.ContainsFunc(failing, func(hook profiles.Hook) bool { return runsHook(argv, hook) }) {
				return errQueryTimedOut
			}
			return nil
		}
	})
}

func (f *testSimulator) clearQueryFaults() { f.mutateLocked(func() { f.queries = queryFaults{} }) }

// failQuery makes one kind of evidence unknown. It returns false for the kinds whose results report their own failures, so that the
// failure is itself the hazard, and for those that the simulated deployment does not have to query.
func (s hazardScene) failQuery(kind evidence.Kind) bool {
	p := s.work.Profile
	optional := func(queries ...*profiles.Hook) []profiles.Hook {
		queries = lists.Filter(queries, func(h *profiles.Hook) bool { return h != nil })
		return lists.Map(queries, func(h *profiles.Hook) profiles.Hook { return *h })
	}
	var queries []profiles.Hook
	switch kind {
	case evidence.Replication:
		queries = optional(dboutput.VoterCountHook(p.Hooks))
	case evidence.Placement:
		queries = append(queries, p.Hooks.Placement.Hook)
	case evidence.Identities, evidence.Reports:
		if queries = optional(p.Hooks.ClusterID, p.Hooks.QuorumRead, p.Hooks.NoQuorum); p.Hooks.OwnStatus != nil {
			queries = append(queries, p.Hooks.OwnStatus.Members, p.Hooks.OwnStatus.Status)
		}
	case evidence.Participation:
		if queries = optional(p.Hooks.QuorumRead, p.Hooks.NoQuorum, p.Hooks.Acknowledgements); p.Hooks.OwnStatus != nil {
			queries = append(queries, p.Hooks.OwnStatus.Status)
		}
		if voting := p.Hooks.Voting; voting != nil {
			queries = append(queries, voting.QuorumRead, voting.NoQuorum)
		}
	case evidence.Slots:
		queries = optional(p.Hooks.Diagnosis)
	case evidence.Members:
		queries = append(queries, p.Members.List.Hook)
	case evidence.DataVersion:
		queries = append(queries, s.versionHook())
	case evidence.DataSizes:
		queries = append(queries, p.Hooks.Quota.Show)
	case evidence.Hashes:
		queries = append(queries, p.Members.Recovery.Hashes.At(0))
	case evidence.DiskUsage:
		queries = append(queries, p.Hooks.DiskUsage.Show)
	case evidence.RemovalDryRun:
		queries = append(queries, p.Members.PreRemove.WithArgument(p.Members.Checks.DryRun))
	case evidence.StateKeys:
		s.editState(func(state *regions.ClusterState) { state.Stored.Damaged = []string{"control.json"} })
		return true
	}
	s.sim.failCommands(queries...)
	return len(queries) > 0
}

func (s hazardScene) versionHook() profiles.Hook {
	if rules := s.work.Profile.Upgrade; rules.Finalization != nil {
		return rules.Finalization.Version
	}
	return *s.work.Profile.Upgrade.Version
}

// protectedSteps returns the steps that the check protects.
func (s hazardScene) protectedSteps() []planner.Step {
	return lists.Filter(s.plan.Steps, func(step planner.Step) bool { return slices.Contains(s.check.Steps, step.ID) })
}

// disruptedHealthyReplicas returns the replicas that the protected steps take down, and that were up when the plan was built.
func (s hazardScene) disruptedHealthyReplicas() []regions.ReplicaID {
	disrupted := lists.FlatMap(s.protectedSteps(), func(step planner.Step) []regions.ReplicaID { return step.Disrupts })
	return lists.Difference(disrupted, s.plan.Down)
}

func (s hazardScene) needs(kind evidence.Kind) bool { return slices.Contains(s.check.Evidence, kind) }

func unless(possible bool, reason string) string {
	if possible {
		return ""
	}
	return reason
}

func withoutDisruption(s hazardScene) string {
	return unless(len(s.disruptedHealthyReplicas()) > 0, "no serving replica is taken down while the database must serve")
}

func recordUnknownCluster(s hazardScene) {
	s.editState(func(state *regions.ClusterState) {
		state.Stored.Clusters = maps.Clone(state.Stored.Clusters)
		if len(state.Stored.Clusters) > 0 {
			state.Stored.Clusters["added"] = "uid-added"
		}
	})
}

// lowerVoterCount makes the database report a replication factor, or a number of voters, at which no replica may be lost.
func lowerVoterCount(s hazardScene) {
	if hooks := s.work.Profile.Hooks; hooks.Replication != nil {
		s.editOutput(hooks.Replication.Show, `num_replicas = \d+`, "num_replicas = 2")
	} else {
		s.editOutput(hooks.Voters.Hook, `"members":\[`, `"members":[`+strings.Join(lists.Map(strings.Split("123456789", ""), func(n string) string {
			return `{"ID":` + n + `,"peerURLs":["http://gone-` + n + `:2380"]},`
		}), ""))
	}
}

// hazardsByCheck has a hazard for every row of the planner's table.
func hazardsByCheck() map[string]hazard {
	return map[string]hazard{
		"cluster-identity": {introduce: func(s hazardScene) {
			s.editState(func(state *regions.ClusterState) { state.UID += "-other" })
		}},
		"pause": {waits: true, introduce: func(s hazardScene) {
			pause := &regions.Pause{On: true, By: "another operator", At: time.Now()}
			s.editState(func(state *regions.ClusterState) { state.Stored.Control.Pause = pause })
		}},
		"membership-change": {introduce: func(s hazardScene) {
			s.editState(func(state *regions.ClusterState) {
				state.Stored.MembershipChanges = []regions.MembershipChange{{
					Replica: replicaIn(state.Cluster, 0),
					Kind:    regions.MemberJoining,
				}}
			})
		}},
		"dropped-clusters": {introduce: recordUnknownCluster},
		"topology":         {introduce: recordUnknownCluster},
		"steady-state": {introduce: func(s hazardScene) {
			s.editPods(func(pod *regions.PodState) { pod.Ready = pod.Ready && pod.ID.Cluster != "north" })
		}},
		"lock-quorum": {introduce: func(s hazardScene) {
			s.editInput(func(in *planner.Input) {
				in.Observed = lists.Map(in.Observed, func(o planner.Observation) planner.Observation {
					o.Unreachable = unless(o.Cluster == "east", "timed out")
					return o
				})
			})
		}},
		"manifests": {introduce: func(s hazardScene) {
			s.editState(func(state *regions.ClusterState) {
				dropped := regions.ObjectRef{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: "bank", Name: "added"}
				state.Stored.Inventory = append(slices.Clone(state.Stored.Inventory), dropped)
			})
		}},
		"dns": {introduce: func(s hazardScene) {
			s.editState(func(state *regions.ClusterState) { state.Stored.Database.Zone = "other.example.com" })
		}},
		"certificates": {
			introduce: func(s hazardScene) {
				s.editRevisions(func(spec, _ map[string]any) {
					if delete(spec, "volumes"); !s.work.Topology.Secure() {
						spec["volumes"] = podTemplateOf(desiredObjects(withBuiltinTLS(fiveNodeCockroach()).buildTopology(s.sim.t),
							s.sim.opts)["east"][2])["spec"].(map[string]any)["volumes"]
					}
				})
			},
			impossible: func(s hazardScene) string {
				return unless(s.work.Profile.Certificates.Trusted != "", "the profile has no TLS settings")
			},
		},
		"network": {introduce: func(s hazardScene) {
			s.editState(func(state *regions.ClusterState) {
				state.LoadBalancers = []regions.LoadBalancerState{{Replica: replicaIn(state.Cluster, 0), Name: "bank-0-lb"}}
			})
		}},
		"gitops-sync": {introduce: func(s hazardScene) {
			s.editInput(func(in *planner.Input) { in.ExpectsSync = true })
			s.editStatefulSets(func(sts *regions.StatefulSetState) { sts.Partition, sts.PartitionManagers = 0, nil })
		}},
		"gitops-suspended": {introduce: func(s hazardScene) {
			s.editSpec(func(spec *regions.Spec) { spec.ScaleInProtection = regions.ScaleInProtectionEnabled })
			s.editStatefulSets(func(sts *regions.StatefulSetState) { sts.AppliedBy = "Flux" })
		}},
		"volume-expansion": {
			introduce: func(s hazardScene) {
				s.editInput(func(in *planner.Input) {
					in.ExpansionPrechecks = map[string]regions.ExpansionPrecheck{"east": {Problem: "timed out"}}
				})
			},
			impossible: func(s hazardScene) string {
				return unless(s.plan.HasStep(func(t planner.Traits) bool { return t.Resizes }) &&
					!s.input.NewVolumesOnly, "no PVC is expanded")
			},
		},
		"upgrade-path": {
			introduce: func(s hazardScene) {
				s.editRevisions(func(_, container map[string]any) {
					if container["image"] = "cockroachdb/cockroach:v24.1.0"; s.isEtcd() {
						container["image"] = "example.com/etcd:v3.4.0"
					}
				})
			},
			impossible: func(s hazardScene) string {
				_, tag, _ := strings.Cut(s.work.Topology.Spec.Image, ":")
				return unless(strings.Count(tag, ".") >= 2, "the image's tag has no full version")
			},
		},
		"data-version": {
			introduce: func(s hazardScene) { s.editOutput(s.versionHook(), `\d+\.\d+`, "99.1") },
			impossible: func(s hazardScene) string {
				return unless(s.needs(evidence.DataVersion) && s.work.Topology.Spec.Image == cockroachV25Image, "no replica is downgraded")
			},
		},
		"data-quota": {
			introduce: func(s hazardScene) {
				s.editOutput(s.work.Profile.Hooks.Quota.Show, `"dbSize":\d+`, `"dbSize":104857600`)
			},
			impossible: func(s hazardScene) string { return unless(s.needs(evidence.DataSizes), "the quota is not lowered") },
		},
		"lost-node": {
			introduce: func(s hazardScene) { s.sim.loseNode(s.disruptedHealthyReplicas()[0], false) },
			isReal:    true,
			impossible: func(s hazardScene) string {
				first := slices.IndexFunc(s.protectedSteps(), func(step planner.Step) bool { return !step.Traits().IsHealthCheck })
				return cmp.Or(withoutDisruption(s), unless(len(s.plan.Down) == 0 && first >= 0 && s.protectedSteps()[first].Disruptive() &&
					!s.work.Topology.IsReadPool(s.disruptedHealthyReplicas()[0].Pool), "the plan first starts other replicas"))
			},
		},
		"data-hashes": {
			introduce: func(s hazardScene) {
				s.sim.mutateLocked(func() {
					calls := 0
					s.sim.queries.exec = func(_ []string, result *rollout.ExecResult) error {
						calls++
						result.Stdout = strings.ReplaceAll(result.Stdout, `"hash":`, `"hash":`+strconv.Itoa(calls))
						return nil
					}
				})
			},
			impossible: func(s hazardScene) string {
				return unless(s.work.Topology.Spec.DataChecks != "" && s.needs(evidence.Hashes), "data checks are not enabled explicitly")
			},
		},
		"user-secrets": {
			introduce: func(s hazardScene) {
				s.editInput(func(in *planner.Input) {
					in.Desired = withEditedDesiredTemplates(in.Desired, func(spec, _ map[string]any) {
						spec["volumes"] = []any{map[string]any{"name": "own", "secret": map[string]any{"secretName": "own"}}}
					})
					in.UserSecrets.Exist = map[string]map[string]bool{}
					for cluster, names := range planner.SecretsToCheck(*in) {
						in.UserSecrets.Exist[cluster] = map[string]bool{names[0]: false}
					}
				})
			},
			impossible: func(s hazardScene) string {
				return unless(regions.HasRegionExpansion(s.work.Topology), "no new cluster needs a Secret of the user's")
			},
		},
		"quorum": {
			introduce: lowerVoterCount, waits: true,
			impossible: func(s hazardScene) string {
				return withoutDisruption(s) + unless(s.needs(evidence.Replication), "the step needs no voter count")
			},
		},
		"voter-placement": {
			introduce: func(s hazardScene) { s.editOutput(s.work.Profile.Hooks.Placement.Hook, `\d+`, "7") },
			impossible: func(s hazardScene) string {
				return unless(s.needs(evidence.Placement), "the database places no ranges") +
					unless(len(s.disruptedHealthyReplicas()) > 2, "the stopped nodes cannot hold three of five voters")
			},
		},
		"health": {
			waits: true,
			introduce: func(s hazardScene) {
				s.sim.failCommands(lists.Map(s.work.Profile.Hooks.HealthCheck.Tables, func(t profiles.HealthTable) profiles.Hook {
					return profiles.Hook{Argv: t.Argv}
				})...)
			},
			impossible: func(s hazardScene) string {
				return withoutDisruption(s) + unless(s.work.Profile.Hooks.HealthCheck != nil, "the profile has no health check")
			},
		},
		"needed-replica": {
			waits:     true,
			introduce: func(s hazardScene) { s.failQuery(evidence.Participation) },
			impossible: func(s hazardScene) string {
				return unless(s.needs(evidence.Participation), "the health check covers a healthy target")
			},
		},
		"last-copy": {
			waits:     true,
			introduce: func(s hazardScene) { s.failQuery(evidence.Participation) },
			impossible: func(s hazardScene) string {
				return unless(s.needs(evidence.Participation), "the health check covers a healthy target")
			},
		},
		"archive-gap": {
			waits:      true, // the run succeeds without the move
			introduce:  func(s hazardScene) { s.sim.failArchiving() },
			impossible: func(s hazardScene) string { return unless(s.needs(evidence.Archive), "the database has no archive") },
		},
		"replication-slots": {
			waits:      true,
			introduce:  func(s hazardScene) { s.sim.endangerSlot(true) },
			impossible: func(s hazardScene) string { return unless(s.needs(evidence.Slots), "logical replication is disabled") },
		},
		"survival-goal": {
			introduce: lowerVoterCount,
			impossible: func(s hazardScene) string {
				return unless(s.work.Profile.Hooks.Replication != nil, "the members alone decide; see TestStaleScaleDownKeepsTheGoal")
			},
		},
		"capacity": {
			introduce: func(s hazardScene) {
				s.editInput(func(in *planner.Input) {
					in.Headroom.Disks = lists.Map(in.Headroom.Disks, func(d dboutput.Disk) dboutput.Disk {
						d.Free, d.Busy = 0,
							new(1.0)
						return d
					})
				})
			},
			impossible: func(s hazardScene) string {
				return unless(s.needs(evidence.DiskUsage), "every replica has all the data")
			},
		},
		"removal-dry-run": {
			introduce: func(s hazardScene) {
				s.editInput(func(in *planner.Input) { in.RemovalCheck = planner.RemovalCheck{Failed: true, Message: "rejected"} })
			},
			impossible: func(s hazardScene) string {
				return unless(s.needs(evidence.RemovalDryRun), "the profile has no dry run")
			},
		},
		"corruption-alarm": {
			introduce: func(s hazardScene) {
				s.editOutput(s.work.Profile.Members.Recovery.Alarms, `(?s)^.*$`, "alarm:CORRUPT \n")
			},
			impossible: func(s hazardScene) string {
				return unless(s.needs(evidence.Members), "the database has no corruption alarm")
			},
		},
		"write-dry-runs": {
			introduce: func(s hazardScene) {
				s.editInput(func(in *planner.Input) { in.Prechecks = map[string]regions.Precheck{"east": {Problem: "timed out"}} })
			},
			impossible: func(s hazardScene) string {
				return unless(s.needs(evidence.WriteDryRuns), "only objects without data are pruned")
			},
		},
		"destructive-flags": {
			introduce: func(s hazardScene) {
				force := func(_, container map[string]any) {
					command, _ := container["command"].([]any)
					if len(command) == 0 || !strings.HasSuffix(command[0].(string), "etcd") {
						command = slices.Insert(slices.Clone(command), 0, any("etcd"))
					}
					container["command"] = append(slices.Clip(command), "--force-new-cluster")
				}
				s.editRevisions(force)
				s.work.Desired = withEditedDesiredTemplates(s.work.Desired, force)
				s.editInput(func(in *planner.Input) { in.CheckManifests, in.Desired = true, s.work.Desired })
			},
			impossible: func(s hazardScene) string { return unless(s.isEtcd(), "the profile knows no destructive flag") },
		},
		"certificate-secret": {
			introduce: func(s hazardScene) {
				s.editState(func(state *regions.ClusterState) {
					if state.Certificates != nil {
						state.Certificates = new(*state.Certificates)
						state.Certificates.IsMissing = true
					}
				})
			},
			impossible: func(s hazardScene) string {
				return unless(s.work.Topology.IssuesCertificates(), "quorate issues no certificates")
			},
		},
		"volume-retention": {
			introduce: func(s hazardScene) {
				s.editStatefulSets(func(sts *regions.StatefulSetState) { sts.DropsPVCs, sts.TakesPVCs = true, true })
			},
		},
		"volume-at-risk": {
			introduce: func(s hazardScene) {
				s.editState(func(state *regions.ClusterState) {
					state.PVCs = lists.Map(state.PVCs, func(c regions.PVCState) regions.PVCState { c.Terminating = true; return c })
				})
			},
			impossible: func(s hazardScene) string {
				isReplacement := s.plan.HasStep(func(t planner.Traits) bool { return t.HistoryChange == regions.ChangeReplaced })
				return unless(!isReplacement, "the volume is replaced anyway") + withoutDisruption(s)
			},
		},
		"backup": {introduce: func(s hazardScene) {
			s.editSpec(func(spec *regions.Spec) { spec.Rollout.RequireBackup = "24h" })
			s.editInput(func(in *planner.Input) {
				in.Backup = planner.Backup{WasQueried: true, Finished: in.Now.Add(-25 * time.Hour)}
			})
		}},
		"schedulability": {
			waits: true,
			introduce: func(s hazardScene) {
				s.editPods(func(pod *regions.PodState) {
					pod.Return, pod.ReturnUpdated = &regions.Schedulability{}, &regions.Schedulability{}
				})
			},
			impossible: func(s hazardScene) string {
				restarts := slices.ContainsFunc(s.protectedSteps(), func(step planner.Step) bool {
					return step.Traits().Replicas == planner.EffectRestarts && !step.Payload.Fault.IsNetworkPartition()
				})
				return unless(restarts, "no pod has to be scheduled again") + withoutDisruption(s)
			},
		},
		"lost-clusters": {introduce: func(s hazardScene) {
			s.sim.endOutage()
			time.Sleep(time.Minute)
		}},
		"gitops-recovery": {
			introduce: func(s hazardScene) {
				s.editStatefulSets(func(sts *regions.StatefulSetState) {
					sts.AppliedBy, sts.ReplicasManagers = "Flux", []string{"kustomize-controller"}
				})
			},
			impossible: func(s hazardScene) string {
				return unless(s.plan.HasStep(func(t planner.Traits) bool { return t.Replicas == planner.EffectStops }), "no replica stops")
			},
		},
		"tombstones": {introduce: func(s hazardScene) {
			s.editInput(func(in *planner.Input) {
				in.Tombstoned = lists.Map(in.Tombstoned, func(c planner.TombstonedCluster) planner.TombstonedCluster {
					c.Reports = []regions.ReplicaReport{{Replica: replicaIn(c.Name, 0), HasQuorumRead: true, HasLeader: true}}
					return c
				})
			})
		}},
		"state": {impossible: func(hazardScene) string { return "its only hazard is unknown evidence" }},
		"split-brain": {
			introduce: func(s hazardScene) {
				s.editInput(func(in *planner.Input) {
					in.Reports = lists.Map([]string{"east", "west"}, func(cluster string) regions.ReplicaReport {
						return regions.ReplicaReport{
							Replica: replicaIn(cluster, 0), HasQuorumRead: true, HasLeader: true,
							DatabaseID: cluster,
						}
					})
				})
			},
			impossible: func(s hazardScene) string {
				return unless(s.needs(evidence.Identities) && !s.plan.CleansUp, "the replicas that stay are not queried for their IDs")
			},
		},
		"unfinished-restore": {introduce: func(s hazardScene) {
			s.editState(func(state *regions.ClusterState) {
				state.Stored.Restore = &regions.RestoreRecord{ID: "other", Phase: regions.RestoreSwitching}
			})
		}},
		"voting-change": {
			introduce: func(s hazardScene) {
				s.editState(func(state *regions.ClusterState) {
					state.Stored.NonVoting = regions.NonVotingPools{s.work.Topology.Replicas()[0].ID.Pool}
				})
			},
			impossible: func(s hazardScene) string {
				return unless(!s.plan.Destroys && s.plan.Recovery == nil && slices.ContainsFunc(s.plan.Steps, func(step planner.Step) bool {
					return step.Disruptive() || step.Traits().ChangesMemberCount || step.Traits().Overlay
				}), "no step relies on the voting pools")
			},
		},
	}
}

func (s hazardScene) isEtcd() bool { return s.work.Topology.Spec.Profile == "etcd" }

type objectsByCluster = map[string][]map[string]any

func withEditedDesiredTemplates(desired objectsByCluster, edit func(spec, container map[string]any)) objectsByCluster {
	out := objectsByCluster{}
	for cluster, objects := range desired {
		out[cluster] = lists.Map(objects, func(o map[string]any) map[string]any {
			if o["kind"] != "StatefulSet" {
				return o
			}
			return planner.WithTemplate(o, withEditedPodSpec(podTemplateOf(o), edit))
		})
	}
	return out
}
