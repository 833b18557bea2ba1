package binaries

import (
	"fmt"
	"os"
	"path/filepath"

	"quorate.dev/quorate/cmd/sandbox/internal/images"
)

// ImageArchive is a container image stored in a file.
type ImageArchive struct {
	Ref  string // the image reference that pods use
	Path string // path of the OCI archive
}

// PauseImage is the image of the container that holds a pod's namespaces.
const PauseImage = "quorate.test/pause:v1"

// CoreDNSImage is the image of the cluster DNS.
const CoreDNSImage = "quorate.test/coredns:" + CoreDNSVersion

// EtcdImage returns the reference of an etcd image. Like the upstream image, it contains three static binaries and no shell.
func EtcdImage(version string) string { return "quorate.test/etcd:" + version }

// ImageArchives lists the images of the containers runtime, in a fixed order.
func (s Set) ImageArchives() []ImageArchive {
	all := []ImageArchive{{PauseImage, s.imagePath("pause")}, {CoreDNSImage, s.imagePath("coredns")}}
	for _, version := range EtcdVersions() {
		if _, err := os.Stat(s.Path("etcd-" + version)); err == nil { // the light runtime has only the first
			all = append(all, ImageArchive{EtcdImage(version), s.imagePath("etcd-" + version)})
		}
	}
	return all
}

func (s Set) imagePath(name string) string { return filepath.Join(s.Dir, "images", name+".tar") }

// writeImages builds the images from the set's binaries.
func writeImages(set Set) error {
	if err := os.MkdirAll(filepath.Join(set.Dir, "images"), 0o755); err != nil {
		return fmt.Errorf("create the image directory: %w", err)
	}
	contents := map[string][]string{
		PauseImage:   {set.Path("pause")},
		CoreDNSImage: {set.Path("coredns")},
	}
	for _, version := range EtcdVersions() {
		dir := set.Path("etcd-" + version)
		contents[EtcdImage(version)] = []string{filepath.Join(dir, "etcd"), filepath.Join(dir, "etcdctl"), filepath.Join(dir, "etcdutl")}
	}
	for _, archive := range set.ImageArchives() {
		if err := images.WriteArchive(archive.Path, archive.Ref, contents[archive.Ref]...); err != nil {
			return err
		}
	}
	return nil
}
