//go:build linux

package hostinit

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"
)

// importImagesWithRetry imports all new or changed archives, starting with the required ones, and retries until it succeeds.
func (s supervisor) importImagesWithRetry(ctx context.Context) {
	for wait := time.Duration(0); s.waitForFile(ctx, s.Images.Socket); {
		err := s.importAllImages(ctx)
		if err == nil {
			return
		}
		wait = nextRestartBackoff(wait, 0)
		s.logf("import images: %v; retrying in %s", err, wait)
		if !sleepWithContext(ctx, wait) {
			return
		}
	}
}

func (s supervisor) importAllImages(ctx context.Context) error {
	if err := s.importArchives(s.Images.RequiredArchives); err != nil {
		return err
	}
	select {
	case <-s.requiredImagesImported:
	default:
		close(s.requiredImagesImported)
	}
	if !s.waitForAPIServer(ctx, &s.Images.APIServer) {
		return context.Cause(ctx)
	}
	extra, err := filepath.Glob(filepath.Join(s.Images.ExtraDir, "*.tar"))
	if err != nil {
		return err
	}
	if err := s.importArchives(slices.Concat(s.Images.Archives, extra)); err != nil {
		return err
	}
	return os.WriteFile(s.Images.DoneFile, nil, 0o600)
}

// importArchives imports archives sequentially, skipping those that are already imported.
func (s supervisor) importArchives(archives []string) error {
	if err := os.MkdirAll(s.Images.MarkerDir, 0o700); err != nil {
		return fmt.Errorf("cannot create the directory for image metadata: %w", err)
	}
	log, err := os.OpenFile(filepath.Join(s.LogDir, "images.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	for _, archive := range archives {
		marker, err := s.Images.markerPath(archive)
		if err != nil {
			return err
		}
		if _, err := os.Stat(marker); err == nil {
			continue
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := s.reaper.runAndWait(append(slices.Clip(s.Images.Command), archive), s.Environment, log); err != nil {
			return fmt.Errorf("import %s: %w; see %s", archive, err, log.Name())
		}
		if err := s.Images.MarkImported(archive); err != nil {
			return err
		}
	}
	return nil
}

// MarkImported records that the current version of an archive has been imported.
func (i ImageImportConfig) MarkImported(archive string) error {
	marker, err := i.markerPath(archive)
	if err != nil {
		return err
	}
	return os.WriteFile(marker, nil, 0o600)
}

// markerPath returns the marker file for the current version of an archive.
func (i ImageImportConfig) markerPath(archive string) (string, error) {
	info, err := os.Stat(archive)
	if err != nil {
		return "", err
	}
	version := strconv.FormatInt(info.Size(), 36) + "-" + strconv.FormatInt(info.ModTime().UnixNano(), 36)
	return filepath.Join(i.MarkerDir, filepath.Base(archive)+"-"+version), nil
}
