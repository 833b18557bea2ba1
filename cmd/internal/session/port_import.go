package session

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/database/dbimport"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// importSecret returns "" if the profile cannot import.
func (d *Deployment) importSecret() string {
	if d.Profile.Import == nil {
		return ""
	}
	return dbimport.SecretName(d.Topology.Metadata.Name)
}

// Importer sends the requests of an import to the leader. It is not safe for concurrent use.
type Importer struct {
	w      *Clusters
	leader regions.ReplicaID // zero until it is found, and after an error
}

// NewImporter contacts no cluster.
func (w *Clusters) NewImporter() *Importer { return &Importer{w: w} }

// Status works without the Secret, but may then lack the source's figures.
func (i *Importer) Status(ctx context.Context, database string) (dbimport.Report, error) {
	stdout, err := i.send(ctx, dbimport.Request{Database: database}, dbimport.Status)
	if err != nil {
		return dbimport.Report{}, err
	}
	report, err := dbimport.ParseReport(stdout)
	for k, found := range report.Imports {
		if found.LogPattern != "" {
			report.Imports[k] = found.WithErrorFrom(i.readLeaderLog(ctx))
		}
	}
	return report, err
}

// readLeaderLog returns what it could read. The import's own message already refers to the log.
func (i *Importer) readLeaderLog(ctx context.Context) string {
	var log strings.Builder
	for _, source := range i.w.LogSources(i.leader.Cluster) {
		options := corev1.PodLogOptions{Container: source.DatabaseContainer, TailLines: new(int64(5000))}
		_ = source.ReadLines(ctx, i.leader.Pod(), options, func(line string) bool {
			log.WriteString(line + "\n")
			return true
		})
	}
	return log.String()
}

// Check returns what the request's action would do.
func (i *Importer) Check(ctx context.Context, request dbimport.Request) (dbimport.Proposal, error) {
	stdout, err := i.send(ctx, request, dbimport.Check)
	if err != nil {
		return dbimport.Proposal{}, err
	}
	proposal, err := dbimport.ParseProposal(stdout)
	if err == nil && !proposal.Understands(request) {
		err = failure.WithHint(fmt.Errorf("the scripts of %s are too old for these flags, and would ignore them", i.leader),
			"update them with `quorate apply`, and re-run the command")
	}
	return proposal, err
}

// PollImport implements rollout.Importer.
func (i *Importer) PollImport(ctx context.Context, request dbimport.Request) (archive.Job, error) {
	stdout, err := i.send(ctx, request, dbimport.Run)
	if isForbidden(err) {
		err = fmt.Errorf("%w: %w", rollout.ErrForbidden, err)
	}
	if err != nil {
		return archive.Job{}, err
	}
	return archive.ParseJob(stdout)
}

func (i *Importer) send(ctx context.Context, request dbimport.Request, operation dbimport.Operation) (stdout string, err error) {
	spec := i.w.Profile.Import
	if spec == nil {
		return "", failure.WithHint(failure.InvalidInput(fmt.Errorf("profile %s cannot import a database", i.w.Profile.Name)),
			"use the database's own tools")
	}
	if i.leader == (regions.ReplicaID{}) {
		target, err := i.w.FindLeaderExecTarget(ctx)
		if err != nil {
			return "", failure.WithHint(errors.Join(errors.New("an import needs the leader"), err), "see `quorate status`")
		}
		i.leader = target.ID
	}
	hook := request.Hook(spec, operation)
	ctx, cancel := context.WithTimeout(ctx, hook.TimeoutDuration())
	defer cancel()
	if stdout, err = i.execWithSecret(ctx, hook.Command("", i.w.Profile.SeedPort), operation != dbimport.Status); err != nil {
		i.leader = regions.ReplicaID{}
	}
	return stdout, err
}

// execWithSecret passes the Secret of the leader's own cluster on standard input, which no audit log or process list shows.
func (i *Importer) execWithSecret(ctx context.Context, argv []string, needsSecret bool) (string, error) {
	c, scope := i.w.clientAndScope(i.leader.Cluster)
	secret, err := c.ReadSecretData(ctx, scope, dbimport.SecretName(scope.Deployment))
	if isForbidden(err) && needsSecret {
		return "", failure.WithHint(err, "ask a cluster administrator to grant the permissions printed by `quorate rbac --mode apply`")
	} else if err != nil && needsSecret {
		return "", err
	}
	for key, value := range secret {
		secret[key] = fromWindowsText(value)
	}
	line, _ := json.Marshal(secret) // strings always encode
	return i.w.execWithInput(ctx, i.leader, argv, line, "the import's command")
}

// execWithInput passes one line on standard input. Neither that nor the output is logged.
func (w *Clusters) execWithInput(ctx context.Context, id regions.ReplicaID, argv []string, line []byte, what string) (string, error) {
	c, scope := w.clientAndScope(id.Cluster)
	var stdout, stderr strings.Builder
	code, err := c.Attach(ctx, kube.ExecRequest{Namespace: scope.Namespace, Pod: id.Pod(), Container: scope.Container, Argv: argv},
		kube.Streams{In: bytes.NewReader(append(line, '\n')), Out: &stdout, Err: &stderr})
	if err == nil && code != 0 {
		err = failure.WithHint(fmt.Errorf("%s failed in %s: %s", what, id, texts.SafeLine(strings.TrimSpace(stderr.String()))),
			"see `quorate status`. After upgrading quorate, run `quorate apply` first")
	}
	return stdout.String(), err
}

// fromWindowsText converts the content of a file to UTF-8 with Unix line endings. JSON could not carry UTF-16.
func fromWindowsText(value string) string {
	return strings.ReplaceAll(string(texts.Decode([]byte(value))), "\r\n", "\n")
}
