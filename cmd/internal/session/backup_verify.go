package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/helperpod"
	"quorate.dev/quorate/cmd/internal/snapshotfile"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/planner/drill/restoredrill"
	"quorate.dev/quorate/regions"
)

// VerifyBackup restores a snapshot file in a scratch namespace of the named cluster, or of the first usable one, and then deletes that
// namespace. Once it has begun, it returns a result even with an error.
func (s *Session) VerifyBackup(ctx context.Context, path, cluster string, o snapshotfile.Options) (*Verified, error) {
	var file snapshotfile.File
	warnings := &warningList{out: s.Narration}
	w, observed, err := s.observeForSnapshots(ctx, func(p profiles.Profile) (err error) {
		file, err = snapshotfile.Check(ctx, path, p, o)
		for _, warning := range file.Warnings() {
			warnings.add(warning)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	replica, err := w.chooseVerifyReplica(ctx, access.BackupVerify, observed, cluster)
	if err != nil {
		return nil, err
	}
	template, err := helperpod.NewTemplate(w.Topology, w.Desired[replica.Cluster], replica)
	if err != nil {
		return nil, failure.InvalidInput(err)
	}
	client, scope := w.clientAndScope(replica.Cluster)
	verification, err := template.NewVerification(client, scope, w.Profile)
	if err != nil {
		return nil, failure.InvalidInput(err)
	}
	w.warnAboutScratchNamespaces(ctx, replica.Cluster, warnings)
	result, started := s.beginVerification(w, observed, replica.Cluster, verification), w.Now()
	info, err := verification.Run(ctx, file, s.printProgress)
	result.Snapshot = &restoredrill.Snapshot{
		File: path, Digest: file.Info.Digest, SizeBytes: file.Info.Size, Revision: info.Revision, Keys: info.Keys,
	}
	if result.Completed = err == nil; err == nil {
		result.RecoveryTime = w.Now().Sub(started).Round(time.Millisecond)
		result.AddEvent(w.Now(), "Snapshot restored and its keys counted")
	} else {
		_, isRejected := errors.AsType[*helperpod.CommandError](err)
		result.AddProblem(map[bool]string{true: restoredrill.CodeRestoreFailed, false: restoredrill.CodeAborted}[isRejected], "%v", err)
		err = fmt.Errorf("%s was not verified: %w", path, err)
	}
	return result, errors.Join(err, s.finishVerification(ctx, w, result, verification, warnings))
}

func (s *Session) beginVerification(w *Clusters, observed []planner.Observation, cluster string, v *helperpod.Verification) *Verified {
	result := &Verified{Observed: observed, Result: restoredrill.Result{
		User: s.CurrentUser(), Deployment: w.Topology.Metadata.Name, Cluster: cluster, Namespace: v.Scratch.Name,
	}}
	result.AddEvent(s.Now(), "Verification started")
	return result
}

// finishVerification deletes the copy, and judges the result.
func (s *Session) finishVerification(ctx context.Context, w *Clusters, r *Verified, v *helperpod.Verification, l *warningList) error {
	err := s.cleanUpVerification(ctx, w, r.Cluster, v, l)
	if err == nil {
		r.AddEvent(s.Now(), "Copy deleted")
	}
	r.Warnings = l.lines
	r.Judge()
	return err
}

// chooseVerifyReplica returns the replica whose configuration the scratch pod copies. It avoids evacuated clusters.
func (w *Clusters) chooseVerifyReplica(ctx context.Context, mode access.Mode, observed []planner.Observation, cluster string) (
	regions.ReplicaID, error,
) {
	usable, err := w.selectUsableClusters(ctx, mode, observed, cluster)
	if err != nil {
		return regions.ReplicaID{}, err
	}
	replicas := w.Topology.MemberReplicas()
	for _, o := range usable {
		at := slices.IndexFunc(replicas, func(r regions.Replica) bool { return r.ID.Cluster == o.Cluster })
		if _, evacuated := planner.EvacuationOf(o.Cluster, observed, w.Now()); at < 0 || evacuated && cluster == "" ||
			regions.IsClusterBeingRemoved(w.Topology, o.Cluster) {
			continue
		}
		return replicas[at].ID, w.requireModePermissions(ctx, mode, []planner.Observation{o})
	}
	return regions.ReplicaID{}, failure.WithHint(failure.InvalidInput(fmt.Errorf("cannot restore the backup in %s: it is evacuated, or "+
		"has no replicas in the topology", cmp.Or(cluster, "any reachable cluster"))), "choose another cluster")
}

// warnAboutScratchNamespaces reports the namespaces of other verifications. It deletes none, because they may be in use.
func (w *Clusters) warnAboutScratchNamespaces(ctx context.Context, cluster string, warnings *warningList) {
	namespaces, err := w.ByName[cluster].ListScratchNamespaces(ctx, w.Topology.Metadata.Name)
	if err != nil {
		warnings.add(fmt.Sprintf("could not check for namespaces that an earlier verification left behind: %v", err))
	}
	for _, n := range namespaces {
		if n.DeletionTimestamp == nil && n.Name != regions.RestoreDrillName(w.Topology.Metadata.Name, w.Scopes[cluster].Namespace) {
			warnings.add(fmt.Sprintf("namespace %s in %s was created by another `quorate backup verify` at %s, and may contain a copy of "+
				"the data. Unless that command is still running, delete the namespace: %s", n.Name, cluster,
				n.CreationTimestamp.UTC().Format(time.RFC3339), w.kubectlCommand(cluster, "delete namespace "+n.Name)))
		}
	}
}

func (w *Clusters) kubectlCommand(cluster, arguments string) string {
	c, _ := w.Topology.ClusterByName(cluster)
	return "kubectl --context " + planner.ShellQuote(c.Context) + " " + arguments
}

// cleanUpVerification also runs after an interrupt. A further interrupt ends the wait for the deletion.
func (s *Session) cleanUpVerification(ctx context.Context, w *Clusters, cluster string, v *helperpod.Verification, l *warningList) error {
	ctx, release := s.CleanUpContext(ctx)
	defer release()
	s.printProgress("deleting " + v.Scratch.String())
	err := v.CleanUp(ctx)
	if volume := texts.SafeValue(v.Scratch.Volume); v.Scratch.Remains {
		l.add(fmt.Sprintf("PV %s in %s was not deleted, because it may not have been provisioned for this verification. Check its "+
			"content before you reuse or delete it: %s", volume, cluster, w.kubectlCommand(cluster, "describe pv "+volume)))
	}
	if err != nil {
		return failure.WithHint(fmt.Errorf("could not confirm the deletion of %s in %s: %w", &v.Scratch, cluster, err),
			"run `"+w.kubectlCommand(cluster, "delete "+v.Scratch.String()+" --cascade=foreground --ignore-not-found")+
				"`, and check that no PV is left for it")
	}
	return nil
}
