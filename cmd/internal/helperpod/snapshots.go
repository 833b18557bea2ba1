package helperpod

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/cmd/internal/podtools"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// scratchDir holds all temporary files. It is on the same volume as the data directory, and inside it if that is the volume's root.
const scratchDir = WorkDir + "/.quorate"

// SnapshotPath is where a helper pod keeps its snapshot.
const SnapshotPath = scratchDir + "/snapshot"

const (
	scratchDataDir = scratchDir + "/data"
	tlsDir         = toolsDir + "/tls"
)

// Snapshots runs a profile's snapshot commands in a pod. The profile's Snapshots must not be nil.
type Snapshots struct {
	Pod     *Pod
	Profile profiles.Profile

	// trial adds the profile's TrialArguments to the server's command.
	trial bool
}

func (s Snapshots) command(h profiles.Hook, a profiles.SnapshotArguments) []string {
	a.Helper, a.TLS, a.Port = toolsBinary, tlsDir, s.Profile.SeedPort
	return a.Command(h)
}

func (s Snapshots) run(ctx context.Context, h profiles.Hook, a profiles.SnapshotArguments) (string, error) {
	return s.Pod.Run(ctx, h.TimeoutDuration(), s.command(h, a)...)
}

// runForNumber runs a command that prints only a number.
func (s Snapshots) runForNumber(ctx context.Context, h profiles.Hook, a profiles.SnapshotArguments) (int64, error) {
	output, err := s.run(ctx, h, a)
	if err != nil {
		return 0, err
	}
	return s.captureNumber(`^(\d+)\s*$`, output)
}

func (s Snapshots) capture(pattern, output string) (string, error) {
	if m := regexp.MustCompile(pattern).FindStringSubmatch(output); m != nil {
		return m[1], nil
	}
	return "", fmt.Errorf("the output of a command in %s does not match the pattern %s: %q. Check that the image has a supported database "+
		"version", s.Pod, pattern, texts.SafeValue(output))
}

func (s Snapshots) captureNumber(pattern, output string) (int64, error) {
	digits, err := s.capture(pattern, output)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(digits, 10, 64)
}

// Reset deletes the pod's data directory, its snapshot and all temporary files.
func (s Snapshots) Reset(ctx context.Context) error {
	_, err := s.Pod.Tool(ctx, "empty", s.Pod.DataDir, scratchDir)
	return err
}

// Save writes a snapshot of the running replica host to SnapshotPath. The pod needs Options.Certificates.
func (s Snapshots) Save(ctx context.Context, host string) error {
	if _, err := s.Pod.Tool(ctx, "empty", scratchDir); err != nil {
		return err
	}
	_, err := s.run(ctx, s.Profile.Snapshots.Save, profiles.SnapshotArguments{Host: host, File: SnapshotPath})
	return err
}

// Status has the database's tools check a snapshot or a database file.
func (s Snapshots) Status(ctx context.Context, file string) (regions.SnapshotInfo, error) {
	status, arguments := s.Profile.Snapshots.Status, profiles.SnapshotArguments{File: file}
	output, err := s.run(ctx, status.Hook, arguments)
	if err != nil {
		return regions.SnapshotInfo{}, err
	}
	revision, revisionErr := s.captureNumber(status.Revision, output)
	if count := s.Profile.Snapshots.CountKeys; count != nil {
		keys, err := s.runForNumber(ctx, *count, arguments)
		return regions.SnapshotInfo{Revision: revision, Keys: keys}, errors.Join(revisionErr, err)
	}
	keys, keysErr := s.captureNumber(status.Keys, output)
	var internal int64
	if status.InternalKeys != nil {
		internal, err = s.runForNumber(ctx, *status.InternalKeys, arguments)
	}
	return regions.SnapshotInfo{Revision: revision, Keys: keys - internal}, errors.Join(revisionErr, keysErr, err)
}

// Member describes the restored database to one of its members.
type Member struct {
	// Name is the member's name in MemberList, a comma-separated list of NAME=URL.
	Name, MemberList string
	Token            string
	Bump             int64
}

// Restore turns SnapshotPath into the pod's data directory, replacing any earlier one, and deletes the snapshot. It flushes the
// directory to disk, and returns what the database's tools then read from it.
func (s Snapshots) Restore(ctx context.Context, m Member) (regions.SnapshotInfo, error) {
	if err := s.restoreToScratch(ctx, m); err != nil {
		return regions.SnapshotInfo{}, err
	}
	for _, args := range [][]string{{"move", scratchDataDir, s.Pod.DataDir, scratchDir}, {"remove", scratchDir}, {"sync", WorkDir}} {
		if _, err := s.Pod.Tool(ctx, args...); err != nil {
			return regions.SnapshotInfo{}, err
		}
	}
	return s.Status(ctx, path.Join(s.Pod.DataDir, s.Profile.Snapshots.DataFile))
}

// restoreToScratch creates scratchDataDir from SnapshotPath.
func (s Snapshots) restoreToScratch(ctx context.Context, m Member) error {
	profile := s.Profile.Snapshots
	arguments := profiles.SnapshotArguments{
		File: SnapshotPath, DataDir: scratchDataDir, Name: m.Name, Members: m.MemberList, Token: m.Token, Bump: m.Bump,
	}
	for entry := range strings.SplitSeq(m.MemberList, ",") {
		if url, found := strings.CutPrefix(entry, m.Name+"="); found {
			arguments.PeerURL = url
		}
	}
	if arguments.PeerURL == "" {
		return fmt.Errorf("internal error: member %s is not in the member list. Report this bug in quorate", m.Name)
	}
	if _, err := s.Pod.Tool(ctx, "remove", scratchDataDir); err != nil {
		return err
	}
	for _, h := range append([]profiles.Hook{profile.Restore}, profile.AfterRestore...) {
		if _, err := s.run(ctx, h, arguments); err != nil {
			return err
		}
	}
	return nil
}

// Export saves a snapshot of the pod's source volume to SnapshotPath, through a temporary server on a copy of its data directory. Data
// that the database cannot read is not an error, but a Problem.
func (s Snapshots) Export(ctx context.Context) (regions.VolumeReport, error) {
	if err := s.Reset(ctx); err != nil {
		return regions.VolumeReport{}, err
	}
	_, err := s.Pod.Tool(ctx, append([]string{"copy", s.Pod.sourceDataDir, scratchDataDir}, s.Profile.Snapshots.Required...)...)
	failed, ran := errors.AsType[*CommandError](err)
	var report regions.VolumeReport
	switch {
	case ran && failed.ExitCode == podtools.ExitUnreadable && failed.isCausedByData():
		report, err = regions.VolumeReport{Problem: failed.Reason()}, nil
	case err == nil:
		report, err = s.exportIfCompatible(ctx)
		if failed, ran := errors.AsType[*CommandError](err); ran && failed.isCausedByData() {
			report, err = regions.VolumeReport{Problem: cmp.Or(s.knownProblem(failed), failed.Reason())}, nil
		}
	}
	if err != nil {
		return regions.VolumeReport{}, err
	}
	if report.Problem != "" {
		return report, s.Reset(ctx)
	}
	_, err = s.Pod.Tool(ctx, "remove", scratchDataDir)
	return report, err
}

// knownProblem returns the profile's explanation of a failure, or "".
func (s Snapshots) knownProblem(failed *CommandError) string {
	problems := s.Profile.Snapshots.Server.Problems
	for _, text := range slices.Sorted(maps.Keys(problems)) {
		if strings.Contains(failed.Output, text) {
			return problems[text]
		}
	}
	return ""
}

// exportIfCompatible returns no CommandError for a failure that the image's version may have caused.
func (s Snapshots) exportIfCompatible(ctx context.Context) (report regions.VolumeReport, err error) {
	err = s.withVersionCheck(ctx, path.Join(scratchDataDir, s.Profile.Snapshots.DataFile), func() (err error) {
		report, err = s.exportCopy(ctx)
		return err
	})
	return report, err
}

func (s Snapshots) exportCopy(ctx context.Context) (report regions.VolumeReport, err error) {
	profile := s.Profile.Snapshots.Server
	stored, err := s.runForNumber(ctx, profile.StoredIndex, profiles.SnapshotArguments{DataDir: scratchDataDir})
	if err != nil {
		return report, err
	}
	server, err := s.StartServer(ctx, scratchDataDir)
	if err != nil {
		return report, err
	}
	_, saveErr := s.run(ctx, profile.Save, profiles.SnapshotArguments{File: SnapshotPath})
	// If the server has exited, its error is the cause.
	if err := server.Stop(ctx); err != nil {
		return report, err
	}
	if saveErr != nil { // not wrapped, because the server has read the data, and the volume must not be skipped
		return report, errors.New(saveErr.Error())
	}
	logged, err := s.captureNumber(profile.LoggedIndex, server.log.String())
	if err != nil {
		return report, err
	}
	report = regions.VolumeReport{DatabaseID: server.DatabaseID, Corrupt: server.Corrupt, AppliedIndex: max(stored, logged)}
	report.SnapshotInfo, err = s.Status(ctx, SnapshotPath)
	return report, err
}

// Server is a temporary database server in a helper pod.
type Server struct {
	DatabaseID string
	// Corrupt is set if the data has a corruption alarm for this member, or one that names no member.
	Corrupt bool
	// Status is the output of the profile's status command.
	Status string

	log    outputBuffer
	stdin  *io.PipeWriter
	cancel context.CancelFunc
	exited chan struct{}
	err    error // valid once exited is closed
}

// StartServer starts a server that listens only on loopback, and waits until it has applied its log. The server modifies the data
// directory, so that no replica can use it afterwards. Call Stop unless StartServer fails.
func (s Snapshots) StartServer(ctx context.Context, dataDir string) (*Server, error) {
	profile := s.Profile.Snapshots.Server
	if _, err := s.Pod.Tool(ctx, "certificate", tlsDir, profile.User); err != nil {
		return nil, err
	}
	if s.trial {
		profile.Start.Argv = slices.Concat(profile.Start.Argv, profile.TrialArguments)
	}
	argv := s.command(profile.Start, profiles.SnapshotArguments{DataDir: dataDir})
	stdin, stdinWriter := io.Pipe()
	serving, cancel := context.WithCancel(ctx)
	server := &Server{stdin: stdinWriter, cancel: cancel, exited: make(chan struct{})}
	go func() {
		defer close(server.exited)
		_, server.err = s.Pod.exec(serving, path.Base(argv[0]), slices.Concat([]string{"serve"}, profile.Env, []string{"--"}, argv), stdin,
			&server.log)
	}()
	err := poll(ctx, profile.Start.TimeoutDuration(), func() (string, error) { return s.queryServer(ctx, server) })
	if err == nil {
		err = s.parseServerStatus(server)
	}
	if err != nil {
		_ = server.Stop(ctx) // err is the cause
		return nil, err
	}
	return server, nil
}

// queryServer returns what it waits for, or "" once server.Status is set.
func (s Snapshots) queryServer(ctx context.Context, server *Server) (string, error) {
	select {
	case <-server.exited:
		if server.err == nil {
			return "", s.Pod.interruptedError("the temporary database server", errEndedEarly)
		}
		return "", server.err
	default:
	}
	var err error
	server.Status, err = s.run(ctx, s.Profile.Snapshots.Server.Status, profiles.SnapshotArguments{})
	if failed, ran := errors.AsType[*CommandError](err); ran && failed.ExitCode != podtools.ExitNotStarted && failed.usageError() == "" {
		return fmt.Sprintf("the temporary database server in %s to accept clients (%s)", s.Pod, failed.Reason()), nil
	}
	return "", err
}

func (s Snapshots) parseServerStatus(server *Server) (err error) {
	profile := s.Profile.Snapshots.Server
	if server.DatabaseID, err = s.capture(profile.DatabaseID, server.Status); err != nil {
		return err
	}
	member, err := s.capture(profile.MemberID, server.Status)
	for _, alarm := range regexp.MustCompile(profile.Corrupt).FindAllStringSubmatch(server.Status, -1) {
		server.Corrupt = server.Corrupt || alarm[1] == "" || alarm[1] == member
	}
	return err
}

// Stop kills the server, and waits until it has exited. It returns the server's error if it had already failed.
func (s *Server) Stop(ctx context.Context) error {
	defer s.cancel()
	defer func() { _ = s.stdin.Close() }()
	go func() { _, _ = s.stdin.Write([]byte{'\n'}) }() // fails only if the server has exited
	ctx, cancel := context.WithTimeoutCause(ctx, stallTimeout, errors.New("timed out waiting for the temporary database server to exit. "+
		"Re-run the command"))
	defer cancel()
	select {
	case <-s.exited:
		return s.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
