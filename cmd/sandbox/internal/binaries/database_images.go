package binaries

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"quorate.dev/quorate/cmd/sandbox/internal/images"
)

// DatabaseImage is an image that only some tests need. It is assembled on demand and never cached, because it may contain files from
// this machine's packages.
type DatabaseImage struct {
	Ref    string
	Files  images.RootFS
	Config images.Config
}

// DatabaseNames lists the arguments that PrepareDatabaseImages accepts.
func DatabaseNames() []string { return []string{"nats", "older-etcd", "zookeeper"} }

// PrepareDatabaseImages returns the images of a database, and builds its binaries if they are not cached.
func PrepareDatabaseImages(ctx context.Context, database, cache string, sources fs.FS, progressOut io.Writer) ([]DatabaseImage, error) {
	switch database {
	case "nats":
		set, err := EnsureNATS(ctx, cache, sources, progressOut)
		if err != nil {
			return nil, err
		}
		return natsImages(ctx, set)
	case "older-etcd":
		set, err := EnsureOlderEtcd(ctx, cache, sources, progressOut)
		if err != nil {
			return nil, err
		}
		return []DatabaseImage{olderEtcdImage(set)}, nil
	case "zookeeper":
		image, err := zooKeeperImage(ctx)
		if err != nil {
			return nil, fmt.Errorf("assemble the ZooKeeper image: %w; install its packages with `.ci/packages zookeeper`", err)
		}
		return []DatabaseImage{image}, nil
	}
	return nil, fmt.Errorf("unknown database %q: use %s", database, strings.Join(DatabaseNames(), " or "))
}

// EnsureOlderEtcd is like Ensure for OlderEtcdVersion.
func EnsureOlderEtcd(ctx context.Context, cache string, sources fs.FS, progressOut io.Writer) (Set, error) {
	return buildRecipe{
		name: "older-etcd", description: "etcd " + OlderEtcdVersion, typicalDuration: "about 1 minute",
		sources: moduleFiles(etcdModuleName(OlderEtcdVersion)),
		steps:   func(out string) []buildStep { return etcdBuildSteps(out, OlderEtcdVersion) },
	}.ensureBuilt(ctx, cache, sources, progressOut)
}

func olderEtcdImage(set Set) DatabaseImage {
	files := images.RootFS{}
	for _, name := range []string{"etcd", "etcdctl", "etcdutl"} {
		files[images.BinaryDir+"/"+name] = images.File{Mode: 0o755, Source: filepath.Join(set.Path("etcd-"+OlderEtcdVersion), name)}
	}
	return DatabaseImage{
		Ref: EtcdImage(OlderEtcdVersion), Files: files, Config: images.Config{Cmd: []string{"etcd"}, Path: images.BinaryDir},
	}
}

const natsServerModule = "github.com/nats-io/nats-server/v2"

// EnsureNATS is like Ensure for the NATS server and CLI.
func EnsureNATS(ctx context.Context, cache string, sources fs.FS, progressOut io.Writer) (Set, error) {
	return natsRecipe().ensureBuilt(ctx, cache, sources, progressOut)
}

// natsRecipe builds two consecutive server releases, for upgrade tests, and the CLI.
func natsRecipe() buildRecipe {
	return buildRecipe{
		name: "nats", description: "the NATS server and CLI", typicalDuration: "about 1 minute",
		sources: moduleFiles("nats", "nats-previous"),
		steps: func(out string) []buildStep {
			step := func(binary, module, source string) buildStep {
				return buildStep{
					description: binary, dir: moduleDir(module),
					command: []string{"go", "build", "-ldflags", commonLDFlags, "-o", filepath.Join(out, binary), source},
				}
			}
			return []buildStep{
				step("nats-server-"+NATSPreviousVersion, "nats-previous", natsServerModule),
				step("nats-server-"+NATSVersion, "nats", natsServerModule),
				step("nats", "nats", "github.com/nats-io/natscli/nats"),
			}
		},
	}
}

// natsImages returns stand-ins for nats:VERSION-alpine and natsio/nats-box. As in the vendor's images, only the latter has a client.
func natsImages(ctx context.Context, set Set) ([]DatabaseImage, error) {
	box, err := images.NewBusyboxRootFS(ctx)
	if err != nil {
		return nil, err
	}
	var all []DatabaseImage
	for _, version := range []string{NATSPreviousVersion, NATSVersion} {
		server := maps.Clone(box)
		server["/usr/local/bin/nats-server"] = images.File{Mode: 0o755, Source: set.Path("nats-server-" + version)}
		all = append(all, DatabaseImage{
			Ref: "quorate.test/nats:" + version[1:] + "-alpine", Files: server,
			Config: images.Config{Cmd: []string{"nats-server"}, Path: images.DefaultPath},
		})
	}
	box["/usr/local/bin/nats"] = images.File{Mode: 0o755, Source: set.Path("nats")}
	if err := box.AddHostProgram(ctx, "/usr/bin/jq"); err != nil {
		return nil, fmt.Errorf("assemble the nats-box image: %w; install the Debian package jq", err)
	}
	return append(all, DatabaseImage{
		Ref: "quorate.test/nats-box:" + NATSCLIVersion[1:], Files: box,
		Config: images.Config{Cmd: []string{"sh"}, Path: images.DefaultPath},
	}), nil
}

// zooKeeperClassPath adds what the Class-Path of Debian's JAR file lacks: a logger, and the servlet API for the admin server.
const zooKeeperClassPath = "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar:/usr/share/java/servlet-api.jar"

// zooKeeperEnv replaces Debian's zkEnv.sh, which overrides the environment. Like the upstream script, it honours ZOOCFGDIR and ZOO_LOG_DIR.
const zooKeeperEnv = `ZOOCFGDIR=${ZOOCFGDIR:-/conf}
ZOOCFG=$ZOOCFGDIR/${ZOOCFG:-zoo.cfg}
ZOO_LOG_DIR=${ZOO_LOG_DIR:-/logs}
JAVA=/usr/bin/java
CLASSPATH=$ZOOCFGDIR:` + zooKeeperClassPath + `
`

// zooKeeperImage assembles an image from the installed Debian packages, with the directories of the official image.
func zooKeeperImage(ctx context.Context) (DatabaseImage, error) {
	const scripts = "/usr/share/zookeeper/bin"
	root, err := images.NewBusyboxRootFS(ctx)
	if err != nil {
		return DatabaseImage{}, err
	}
	if err := errors.Join(
		root.AddHostFiles(scripts), root.AddHostProgram(ctx, "/bin/bash"), addJavaRuntime(ctx, root),
		addJars(root, strings.Split(zooKeeperClassPath, ":")...),
	); err != nil {
		return DatabaseImage{}, err
	}
	root[scripts+"/zkEnv.sh"] = images.File{Mode: 0o644, Content: zooKeeperEnv}
	root.AddSymlink("/usr/bin/bash", "/bin/bash")
	for _, dir := range []string{"/conf", "/data", "/datalog", "/logs"} {
		root[dir] = images.File{Mode: os.ModeDir | 0o777}
	}
	return DatabaseImage{
		Ref: "quorate.test/zookeeper:debian", Files: root,
		Config: images.Config{Cmd: []string{"zkServer.sh", "start-foreground"}, Path: images.DefaultPath + ":" + scripts},
	}, nil
}
