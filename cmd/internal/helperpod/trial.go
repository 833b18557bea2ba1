package helperpod

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// trialBump is added to the revision, because a real restore also bumps it.
const trialBump = 1_000_000_000

// TryTools runs the commands of an export and a restore on an empty database, and deletes its files.
func (s Snapshots) TryTools(ctx context.Context) error {
	if err := s.Reset(ctx); err != nil || len(s.Profile.Snapshots.Server.TrialArguments) == 0 {
		return err
	}
	s.trial = true
	server, err := s.StartServer(ctx, scratchDataDir)
	if err != nil {
		return err
	}
	if err := server.Stop(ctx); err != nil {
		return err
	}
	if _, err := s.exportCopy(ctx); err != nil {
		return err
	}
	if err := s.restoreToScratch(ctx, s.trialMember()); err != nil {
		return err
	}
	return s.Reset(ctx)
}

func (s Snapshots) trialMember() Member {
	entry := s.Profile.Members.FormatListEntry("localhost", s.Profile.SeedPort)
	name, _, _ := strings.Cut(entry, "=")
	return Member{Name: name, MemberList: entry, Token: "quorate-trial", Bump: trialBump}
}

// TryRestore restores SnapshotPath into a temporary directory, and starts the database on it. It returns the snapshot's revision, and the
// number of keys that the server reports. The snapshot remains.
func (s Snapshots) TryRestore(ctx context.Context, progress func(string)) (info regions.SnapshotInfo, err error) {
	err = s.withVersionCheck(ctx, SnapshotPath, func() (err error) {
		progress("restoring the snapshot")
		if info, err = s.Status(ctx, SnapshotPath); err != nil {
			return err
		}
		if err := s.restoreToScratch(ctx, s.trialMember()); err != nil {
			return err
		}
		progress("starting the database on the restored data")
		served, err := s.readScratchData(ctx)
		if info.Keys = served.Keys; err == nil && served.Revision < info.Revision+trialBump {
			err = fmt.Errorf("the restored database is at revision %d, but should be at revision %d", served.Revision,
				info.Revision+trialBump)
		}
		return err
	})
	return info, err
}

func (s Snapshots) readScratchData(ctx context.Context) (regions.SnapshotInfo, error) {
	read := s.Profile.Snapshots.Server.Read
	server, err := s.StartServer(ctx, scratchDataDir)
	if err != nil {
		return regions.SnapshotInfo{}, err
	}
	output, readErr := s.run(ctx, read.Hook, profiles.SnapshotArguments{})
	if err := server.Stop(ctx); err != nil { // if the server has exited, its error is the cause
		return regions.SnapshotInfo{}, err
	}
	if readErr != nil {
		return regions.SnapshotInfo{}, readErr
	}
	revision, revisionErr := s.captureNumber(read.Revision, output)
	keys, keysErr := s.captureNumber(read.Keys, output)
	return regions.SnapshotInfo{Revision: revision, Keys: keys}, errors.Join(revisionErr, keysErr)
}

// VersionError means that the image cannot run data of another minor version.
type VersionError struct {
	// Image and Data are minor versions, such as 3.6.
	Image, Data string

	reason string
}

func (e *VersionError) Error() string {
	return texts.SafeLine(fmt.Sprintf("the data has version %s, and the image's version %s cannot run it (%s). Set spec.image to a "+
		"%[1]s release, then re-run the command", e.Data, e.Image, e.reason))
}

// withVersionCheck calls use unless a database file is newer than the image. If use fails and the versions differ, it returns a
// VersionError, because the data may be intact.
func (s Snapshots) withVersionCheck(ctx context.Context, file string, use func() error) error {
	versions := s.Profile.Snapshots.Versions
	if versions == nil {
		return use()
	}
	output, dataErr := s.run(ctx, versions.Data, profiles.SnapshotArguments{File: file})
	if dataErr != nil {
		return dataErr
	}
	data := firstGroup(versions.Data.Value, output)
	image, err := s.imageVersion(ctx)
	if err != nil {
		return err
	}
	if semver.Compare("v"+data, "v"+image) > 0 {
		return &VersionError{Image: image, Data: data, reason: "the data is newer"}
	}
	err = use()
	failed, ran := errors.AsType[*CommandError](err)
	if !ran || !failed.isCausedByData() || s.knownProblem(failed) != "" {
		return err
	}
	if data = cmp.Or(firstGroup(versions.Rejected, failed.Output), data); data != "" && data != image {
		return &VersionError{Image: image, Data: data, reason: failed.Reason()}
	}
	if dataErr != nil {
		return fmt.Errorf("%s. The data may need another database version, which could not be checked: %w", err.Error(), dataErr)
	}
	return err
}

func (s Snapshots) imageVersion(ctx context.Context) (string, error) {
	query := s.Profile.Snapshots.Versions.Image
	output, err := s.run(ctx, query, profiles.SnapshotArguments{})
	if err != nil {
		return "", errors.New(err.Error()) // not wrapped, because the command reads no data
	}
	return s.capture(query.Value, output)
}

// firstGroup returns "" if the pattern does not match.
func firstGroup(pattern, text string) string {
	if m := regexp.MustCompile(pattern).FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return ""
}
