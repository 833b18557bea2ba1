package binaries

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

const (
	condaChannel           = "conda-forge"
	condaKubernetesVersion = "1.34.3"
	// condaEtcdSpec is a range, because the available versions differ between platforms and mirrors.
	condaEtcdSpec = "etcd>=" + oldestEtcdVersion + ",<3.8"
)

// FindCondaInstallers returns the paths of micromamba, mamba and conda, if installed. Their shell hooks define functions and export the
// program's path, so the program need not be in PATH.
func FindCondaInstallers(getenv func(string) string) []string {
	var found []string
	for _, name := range []string{"micromamba", "mamba", getenv("MAMBA_EXE"), "conda", getenv("CONDA_EXE")} {
		path, err := exec.LookPath(name)
		if err == nil && !slices.ContainsFunc(found, func(other string) bool { return filepath.Base(other) == filepath.Base(path) }) {
			found = append(found, path)
		}
	}
	return found
}

// condaBundle is a set of components that are downloaded and cached together.
type condaBundle struct {
	suffix     string   // of the cache directory
	packages   []string // of Kubernetes
	components []string
	megabytes  int
}

func (s Selector) bundle() condaBundle {
	if s.withNodes {
		return condaBundle{"-nodes", []string{"kubernetes-server", "kubernetes-node", "kubernetes-client"}, multiCallComponentNames(), 160}
	}
	return condaBundle{"", []string{"kubernetes-server"}, coreComponentNames(), 90}
}

func (s Selector) downloadDir() string {
	return filepath.Join(s.Cache, "bin",
		fmt.Sprintf("%s-v%s-%s-%s%s", condaChannel, condaKubernetesVersion, runtime.GOOS, runtime.GOARCH, s.bundle().suffix))
}

// ensureDownloaded returns conda-forge's components, and downloads them if the cached copy is missing or damaged.
func (s Selector) ensureDownloaded(ctx context.Context) (Prebuilt, error) {
	if slices.Contains(s.Failed, s.downloadDir()) {
		return Prebuilt{}, errors.New("its control plane did not start")
	}
	ctx, cancel := context.WithTimeoutCause(ctx, s.DownloadTimeout, fmt.Errorf("timed out after %s", s.DownloadTimeout))
	defer cancel()
	unlock, err := state.AcquireFileLock(ctx, filepath.Join(s.Cache, "locks", "download.lock"), "another download")
	if err != nil {
		return Prebuilt{}, err
	}
	defer unlock()
	if cached, err := inspectComponents(ctx, s.downloadDir(), s.bundle().components); err == nil {
		return cached, nil
	}
	if len(s.Installers) == 0 {
		return Prebuilt{}, errors.New("install micromamba, mamba or conda to download Kubernetes instead of compiling it")
	}
	var failures error
	for _, installer := range s.Installers {
		fmt.Fprintf(s.Progress, "sandbox: downloading Kubernetes v%s and etcd from %s with %s (about %d MB)\n", condaKubernetesVersion,
			condaChannel, filepath.Base(installer), s.bundle().megabytes)
		downloaded, err := s.download(ctx, installer)
		if err == nil {
			return downloaded, nil
		}
		if failures = errors.Join(failures, fmt.Errorf("%s: %w", filepath.Base(installer), err)); ctx.Err() != nil {
			break
		}
	}
	return Prebuilt{}, failures
}

// download installs the packages in a temporary environment, checks the components, and moves them into the cache with one rename. The
// package cache is temporary too, so an interrupted download cannot damage the user's.
func (s Selector) download(ctx context.Context, installer string) (Prebuilt, error) {
	staging := s.downloadDir() + ".downloading"
	_ = os.RemoveAll(staging)
	defer func() { _ = os.RemoveAll(staging) }()
	// The installer of a killed process may still be writing to its own subdirectory.
	temp := filepath.Join(staging, fmt.Sprint(os.Getpid()))
	prefix, out := filepath.Join(temp, "env"), Set{Dir: filepath.Join(temp, "bin")}
	if err := os.MkdirAll(out.Dir, 0o755); err != nil {
		return Prebuilt{}, fmt.Errorf("create the download directory: %w", err)
	}
	// The components need no libraries from conda, and their dependencies would always add the node components.
	args := []string{"create", "--prefix", prefix, "--yes", "--no-deps", "--override-channels", "--channel", condaChannel, condaEtcdSpec}
	for _, name := range s.bundle().packages {
		args = append(args, name+"="+condaKubernetesVersion)
	}
	if _, err := runProcessGroup(ctx, []string{"CONDA_PKGS_DIRS=" + filepath.Join(temp, "packages"), "CONDA_REGISTER_ENVS=false"},
		installer, args...); err != nil {
		return Prebuilt{}, err
	}
	for _, name := range s.bundle().components {
		path, err := filepath.EvalSymlinks(filepath.Join(prefix, "bin", name)) // conda can be configured to link to its package cache
		if err == nil {
			err = os.Link(path, out.Path(name))
		}
		if err != nil {
			return Prebuilt{}, fmt.Errorf("extract %s from the downloaded packages: %w", name, err)
		}
	}
	downloaded, err := inspectComponents(ctx, out.Dir, s.bundle().components)
	if err != nil {
		return Prebuilt{}, err
	}
	downloaded.Dir = s.downloadDir()
	if err := errors.Join(os.RemoveAll(downloaded.Dir), os.Rename(out.Dir, downloaded.Dir)); err != nil {
		return Prebuilt{}, fmt.Errorf("move the binaries into the cache: %w", err)
	}
	return downloaded, nil
}
