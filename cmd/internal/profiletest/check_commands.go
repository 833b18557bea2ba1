package profiletest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
)

// replicaLeadership is what one replica reports.
type replicaLeadership struct {
	dboutput.Leadership
	pod dbclient.Pod
}

// queryLeader fails unless exactly one voter is the leader, and the others agree. It returns the leader first.
func (c *checker) queryLeader(ctx context.Context) ([]replicaLeadership, error) {
	q := c.profile.Hooks.LeadershipTransfer.Query
	var all []replicaLeadership
	for _, pod := range c.voters() {
		_, err := c.invoke(ctx, invocation{key: keyLeaderQuery, hook: q.Hook, pod: pod, parse: func(stdout string) error {
			status, err := dboutput.ReadLeadership(q, stdout, pod.Host, c.profile.SeedPort)
			if all = append(all, replicaLeadership{status, pod}); err != nil || len(all) < len(c.voters()) {
				return err
			}
			return verifySingleLeader(all)
		}})
		if err != nil {
			return nil, err
		}
	}
	leader := slices.IndexFunc(all, func(l replicaLeadership) bool { return l.IsLeader })
	all[0], all[leader] = all[leader], all[0]
	return all, nil
}

func verifySingleLeader(all []replicaLeadership) error {
	leaders := lists.Filter(all, func(l replicaLeadership) bool { return l.IsLeader })
	if len(leaders) != 1 {
		return fmt.Errorf("%d replicas report that they are the leader, expected 1", len(leaders))
	}
	for _, l := range all {
		if l.NoLeader || l.Leader != "" && l.Leader != leaders[0].Leader {
			return fmt.Errorf("%s does not report %s as its leader", l.pod.ID, leaders[0].pod.ID)
		}
	}
	return nil
}

func (c *checker) waitForLeader(ctx context.Context) (all []replicaLeadership, err error) {
	err = c.retry(ctx, c.grace, func() (err error) {
		all, err = c.queryLeader(ctx)
		return err
	})
	return all, err
}

func (c *checker) checkLeader(ctx context.Context) (string, error) {
	all, err := c.waitForLeader(ctx)
	if err != nil {
		return "", err
	}
	return all[0].pod.ID.Pod() + " is the leader", nil
}

func (c *checker) checkLeadershipTransfer(ctx context.Context) (string, error) {
	if err := c.requirePassed("leader"); err != nil {
		return "", err
	}
	before, err := c.waitForLeader(ctx)
	if err != nil {
		return "", err
	}
	transfer, from, to := c.profile.Hooks.LeadershipTransfer, before[0].pod, before[1].pod
	_, err = c.invoke(ctx, invocation{
		key: "hooks.leadershipTransfer.transfer", hook: transfer.Transfer, pod: from, target: before[1].Member,
		parse: func(string) error {
			return c.retry(ctx, c.grace, func() error {
				after, err := c.queryLeader(ctx)
				switch {
				case err != nil:
					return err
				case after[0].pod == from, after[0].pod != to && !transfer.IsStepDown():
					return fmt.Errorf("the command succeeded, but the leader is %s", after[0].pod.ID)
				}
				to = after[0].pod
				return nil
			})
		},
	})
	return "from " + from.ID.Pod() + " to " + to.ID.Pod(), err
}

// simpleCommandTimeout is for the commands that have no timeout in the profile.
const simpleCommandTimeout = "30s"

// checkClient runs the client as `quorate sql --execute` or the example of `quorate client` does.
func (c *checker) checkClient(ctx context.Context) (string, error) {
	client := c.profile.Client
	arguments := splitWords(client.Example)
	if client.Statement != "" {
		arguments = []string{client.Statement + "SELECT 1"}
	}
	if len(arguments) == 0 && !client.Shell {
		return "", skipError("the profile has no client.example to run")
	}
	hook := profiles.Hook{Argv: slices.Concat(client.Argv, arguments), Timeout: simpleCommandTimeout}
	_, err := c.invoke(ctx, invocation{key: "client", hook: hook, pod: c.pods()[0], inLeader: client.RunsOnLeader()})
	return strings.Join(arguments, " "), err
}

// splitWords splits at spaces outside quotes.
func splitWords(text string) []string {
	quoted := regexp.MustCompile(`'([^']*)'|"([^"]*)"`)
	words := regexp.MustCompile(`(?:'[^']*'|"[^"]*"|\S)+`).FindAllString(text, -1)
	return lists.Map(words, func(word string) string { return quoted.ReplaceAllString(word, "$1$2") })
}

// auditedWrites is the number of test writes.
const auditedWrites = 3

// checkWriteAudit runs the commands in the order of a drill, twice, to verify that the first write is really deleted. The second round's
// writes stay in the database for checkNoLostWrites.
func (c *checker) checkWriteAudit(ctx context.Context) (string, error) {
	if err := c.resetAndWrite(ctx, auditedWrites+1); err != nil {
		return "", err
	}
	if err := c.resetAndWrite(ctx, auditedNumbers()...); err != nil {
		return "", err
	}
	source := "another replica"
	if c.profile.Hooks.WriteAudit.RunsOnLeader() {
		source = "the leader"
	}
	return fmt.Sprintf("%d writes were read back from %s", auditedWrites, source), c.expectWrites(ctx, c.pods()[1])
}

func auditedNumbers() (numbers []int) {
	for n := range auditedWrites {
		numbers = append(numbers, n+1)
	}
	return numbers
}

func (c *checker) resetAndWrite(ctx context.Context, numbers ...int) error {
	audit, pod := c.profile.Hooks.WriteAudit, c.pods()[0]
	steps := []invocation{{key: "hooks.writeAudit.remove", hook: audit.Remove, pod: pod}}
	if audit.Prepare != nil {
		steps = append(steps, invocation{key: "hooks.writeAudit.prepare", hook: *audit.Prepare, pod: pod})
	}
	for _, n := range numbers {
		steps = append(steps, invocation{key: "hooks.writeAudit.write", hook: audit.Write, pod: pod, target: strconv.Itoa(n)})
	}
	for _, step := range steps {
		step.inLeader = audit.RunsOnLeader()
		if err := c.invokeWithRetry(ctx, briefRetry, step); err != nil {
			return err
		}
	}
	return nil
}

func (c *checker) expectWrites(ctx context.Context, pod dbclient.Pod) error {
	audit := c.profile.Hooks.WriteAudit
	verify := func(out string) error {
		stored, err := audit.ParseWrittenNumbers(out)
		if numbers := slices.Sorted(maps.Keys(stored)); err == nil && !slices.Equal(numbers, auditedNumbers()) {
			return fmt.Errorf("the output has the numbers %v, expected %v", numbers, auditedNumbers())
		}
		return err
	}
	return c.invokeWithRetry(ctx, c.grace, invocation{
		key: "hooks.writeAudit.read", hook: audit.Read, pod: pod, inLeader: audit.RunsOnLeader(), parse: verify,
	})
}

func (c *checker) checkNoLostWrites(ctx context.Context) (string, error) {
	err := c.requirePassed("write-audit")
	if err == nil && c.profile.Hooks.WriteAudit.RunsOnLeader() {
		return "the leader returns the writes from before the restart", c.expectWrites(ctx, dbclient.Pod{})
	}
	for _, pod := range c.voters() {
		if err == nil {
			err = c.expectWrites(ctx, pod)
		}
	}
	return "every replica returns the writes from before the restart", err
}

// checkReplicationFactor sets the factor that the scratch deployment already has.
func (c *checker) checkReplicationFactor(ctx context.Context) (string, error) {
	set, voters := c.profile.Hooks.Replication.Set, strconv.Itoa(c.topology.Spec.Survive.Voters)
	_, err := c.invoke(ctx, invocation{key: "hooks.replication.set", hook: set, pod: c.pods()[0], target: voters})
	return "set to " + voters, err
}

// checkVersionPinning pins and unpins the data version, as an upgrade does.
func (c *checker) checkVersionPinning(ctx context.Context) (string, error) {
	const key = "upgrade.finalization."
	f, pod := c.profile.Upgrade.Finalization, c.pods()[0]
	if err := c.requirePassed(key + "version"); err != nil {
		return "", err
	}
	out, err := c.invoke(ctx, invocation{key: key + "version", hook: f.Version, pod: pod})
	version, _ := f.Version.Extract(out.Stdout) // verified by the query's own check
	expectPinned := func(expected string) invocation {
		return invocation{key: key + "pinned", hook: f.Pinned, pod: pod, parse: func(stdout string) error {
			if pinned, _ := f.Pinned.Extract(stdout); pinned != expected { // no value means that no version is pinned
				return fmt.Errorf("the pinned version is %q, expected %q", pinned, expected)
			}
			return nil
		}}
	}
	for _, step := range []invocation{
		{key: key + "pin", hook: f.Pin, pod: pod, target: version},
		expectPinned(version),
		{key: key + "unpin", hook: f.Unpin, pod: pod},
		expectPinned(""),
	} {
		if err == nil {
			err = c.invokeWithRetry(ctx, briefRetry, step)
		}
	}
	return "pinned and unpinned version " + version, err
}

func (c *checker) checkCertificates(ctx context.Context) (string, error) {
	if !c.topology.Secure() {
		return "", skipError("the topology does not use TLS")
	}
	spec := c.profile.Certificates
	var steps []invocation
	if len(spec.Print) > 0 && c.topology.Spec.TLS.Files == nil {
		argv := append(slices.Clone(spec.Print), strings.TrimSuffix(c.topology.CertificatesDirectory(), "/")+"/"+spec.Trusted)
		steps = append(steps, invocation{key: keyPrint, hook: profiles.Hook{Argv: argv}, parse: func(stdout string) error {
			if !strings.Contains(stdout, "BEGIN CERTIFICATE") {
				return errors.New("the output is not a CA bundle")
			}
			return nil
		}})
	}
	if len(spec.Reload) > 0 {
		steps = append(steps, invocation{key: keyReload, hook: profiles.Hook{Argv: spec.Reload}})
	}
	for _, step := range steps {
		step.pod, step.hook.Timeout = c.pods()[0], simpleCommandTimeout
		if _, err := c.invoke(ctx, step); err != nil {
			return "", err
		}
	}
	if spec.Port == "" {
		return "", skipError("the profile has no certificates.port on which to check them")
	}
	return "every replica serves a valid certificate", c.retry(ctx, briefRetry, func() error { return c.target.CheckCertificates(ctx) })
}

func (c *checker) checkSnapshots(ctx context.Context) (string, error) {
	err := c.target.VerifySnapshot(ctx, c.pods()[0].ID)
	if err == nil { // only `quorate recover` exports a volume
		c.monitor.markExercised(lists.Difference(c.monitor.keysWithPrefix("snapshots."),
			[]string{"snapshots.server.save", "snapshots.server.storedIndex"})...)
	}
	return "saved, restored and read", err
}
