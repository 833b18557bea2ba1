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
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/regions"
)

// VerifyResult describes a snapshot that was restored and read in a scratch namespace.
type VerifyResult struct {
	Deployment, Cluster, Namespace string
	Snapshot                       Snapshot
	// Duration is the time from creating the namespace to reading the restored data.
	Duration time.Duration
	Warnings []string
}

// VerifyBackup restores a snapshot file in a scratch namespace of the named cluster, or of the first usable one, and then deletes that
// namespace. If only the deletion fails, it returns both a result and an error.
func (s *Session) VerifyBackup(ctx context.Context, path, cluster string, o snapshotfile.Options) (*VerifyResult, error) {
	var result VerifyResult
	var file snapshotfile.File
	warnings := &warningList{out: s.Narration}
	w, observed, err := s.observeForSnapshots(ctx, func(p kustomize.Profile) (err error) {
		file, err = snapshotfile.Check(ctx, path, p, o)
		result.Snapshot.Info = file.Info
		for _, warning := range file.Warnings() {
			warnings.add(warning)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	replica, err := w.chooseVerifyReplica(ctx, observed, cluster)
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
	started := w.Now()
	result.Snapshot.SnapshotInfo, err = verification.Run(ctx, file, s.printProgress)
	result.Duration = w.Now().Sub(started)
	cleanupErr := s.cleanUpVerification(ctx, w, replica.Cluster, verification, warnings)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s was not verified: %w", path, err), cleanupErr)
	}
	result.Deployment, result.Cluster, result.Namespace = scope.Deployment, replica.Cluster, verification.Scratch.Name
	result.Warnings = warnings.lines
	return &result, cleanupErr
}

// chooseVerifyReplica returns the replica whose configuration the scratch pod copies. It avoids evacuated clusters.
func (w *Clusters) chooseVerifyReplica(ctx context.Context, observed []planner.Observation, cluster string) (regions.ReplicaID, error) {
	usable, err := w.selectUsableClusters(ctx, access.BackupVerify, observed, cluster)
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
		return replicas[at].ID, w.requireModePermissions(ctx, access.BackupVerify, []planner.Observation{o})
	}
	return regions.ReplicaID{}, failure.WithHint(failure.InvalidInput(fmt.Errorf("cannot verify the snapshot in %s: it is evacuated, or "+
		"has no replicas in the topology", cmp.Or(cluster, "any reachable cluster"))), "choose a cluster with --cluster")
}

// warnAboutScratchNamespaces reports the namespaces of other verifications. It deletes none, because they may be in use.
func (w *Clusters) warnAboutScratchNamespaces(ctx context.Context, cluster string, warnings *warningList) {
	namespaces, err := w.ByName[cluster].ListScratchNamespaces(ctx, w.Topology.Metadata.Name)
	if err != nil {
		warnings.add(fmt.Sprintf("could not check for namespaces that an earlier verification left behind: %v", err))
	}
	for _, n := range namespaces {
		if n.DeletionTimestamp == nil {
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
	s.printProgress("deleting namespace " + v.Scratch.Name)
	err := v.CleanUp(ctx)
	if volume := regions.SafeValue(v.Scratch.Volume); v.Scratch.Remains {
		l.add(fmt.Sprintf("PV %s in %s was not deleted, because it may not have been provisioned for this verification. Check its "+
			"content before you reuse or delete it: %s", volume, cluster, w.kubectlCommand(cluster, "describe pv "+volume)))
	}
	if err != nil {
		return failure.WithHint(fmt.Errorf("could not confirm the deletion of namespace %s in %s: %w", v.Scratch.Name, cluster, err),
			"delete the namespace with `"+w.kubectlCommand(cluster, "delete namespace "+v.Scratch.Name+" --ignore-not-found")+
				"`, and check that no PV is left for it")
	}
	return nil
}
