// Package bundle writes the archive of `quorate support-bundle`. Secrets are kept out in two passes: the fields that can hold them are
// removed from every object, and then their values are masked in every file.
package bundle

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/cmd/internal/podlogs"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const (
	// clusterTimeout limits reading one cluster's objects, and again its logs.
	clusterTimeout = 2 * time.Minute
	// The limits of each log.
	maxLogLines = 5000
	maxLogBytes = 10 << 20
)

// Manifest is the file bundle.json.
type Manifest struct {
	FormatVersion string    `json:"format_version"`
	Deployment    string    `json:"deployment"`
	Time          time.Time `json:"time"`
	Quorate       string    `json:"quorate"`
	// Kubernetes has each cluster's version.
	Kubernetes  map[string]string `json:"kubernetes"`
	Logs        bool              `json:"logs"`
	Unreachable []string          `json:"unreachable,omitempty"`
	// Problems says what is missing, and why.
	Problems []string `json:"problems,omitempty"`
}

// Bundle is the input of Write, which completes the manifest.
type Bundle struct {
	Manifest
	Topology *regions.Topology
	Clusters []Cluster
	// Files has the output of other commands, by file name.
	Files map[string]string
}

// Write reads the clusters, and writes a tar.gz archive. What it cannot read is listed in the manifest, and is not an error.
func (b *Bundle) Write(ctx context.Context, out io.Writer) error {
	contents := lists.Map(b.Clusters, func(c Cluster) *clusterContent { return &clusterContent{Cluster: c} })
	limited, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	var group sync.WaitGroup
	for _, c := range contents {
		group.Go(func() { c.collect(limited) })
	}
	group.Wait()

	zipped := gzip.NewWriter(out)
	a := &archive{tar: tar.NewWriter(zipped), root: "quorate-" + b.Deployment, time: b.Time}
	files := b.redactFiles(a, contents)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		a.add(name, files[name])
	}
	for _, c := range contents {
		if c.unreachable {
			b.Unreachable = append(b.Unreachable, c.Source.Cluster)
		} else if b.Logs {
			c.addLogs(ctx, a)
		}
		b.Problems = append(b.Problems, lists.Map(c.problems, error.Error)...)
	}
	b.FormatVersion, b.Problems = "1.0", lists.Map(b.Problems, a.mask)
	a.add("bundle.json", a.encode(b.Manifest))
	return errors.Join(context.Cause(ctx), a.err, a.tar.Close(), zipped.Close())
}

// redactFiles returns all files but the logs and the manifest, and sets a.mask.
func (b *Bundle) redactFiles(a *archive, contents []*clusterContent) map[string]string {
	r := &redactor{publicFlags: lists.Filter(b.Topology.ProfileFacts().FixedFlags, func(f string) bool {
		return !sensitiveName.MatchString(f)
	})}
	topology, err := toMap(b.Topology)
	a.err = errors.Join(a.err, err)
	files := map[string]string{"topology.json": a.encode(r.redactObject(topology))}
	maps.Copy(files, b.Files)
	for _, c := range contents {
		lists.Map(c.Desired, r.redactObject) // messages may repeat values that were never applied
		if c.unreachable {
			continue
		}
		for name, objects := range map[string][]map[string]any{"objects.json": c.objects, "events.json": c.events} {
			items := lists.Map(objects, func(o map[string]any) map[string]any {
				out := r.redactObject(o)
				if planner.RefOf(o) == c.coreRef("ConfigMap", regions.StateConfigMapName(b.Deployment)) {
					out["data"] = o["data"] // the recorded topologies are in binaryData
				}
				return out
			})
			files[path.Join("clusters", c.Source.Cluster, name)] = a.encode(map[string]any{
				"apiVersion": "v1", "kind": "List", "items": append([]map[string]any{}, items...),
			})
		}
	}
	a.mask = r.newMasker(files["topology.json"])
	return files
}

// addLogs holds one log in memory at a time.
func (c *clusterContent) addLogs(ctx context.Context, a *archive) {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	for _, pod := range c.pods {
		for _, container := range podlogs.ContainerStatuses(pod) {
			for _, suffix := range []string{".previous.log", ".log"} {
				options := corev1.PodLogOptions{
					Container: container.Name, Previous: suffix != ".log", Timestamps: true, TailLines: new(int64(maxLogLines)),
				}
				if !podlogs.HasLog(container, options.Previous) {
					continue
				}
				var text strings.Builder
				c.failed(c.ReadLines(ctx, pod.Name, options, func(line string) bool {
					text.WriteString(line + "\n")
					return text.Len() < maxLogBytes
				}))
				if text.Len() > 0 {
					a.add(path.Join("clusters", c.Source.Cluster, "logs", path.Base(pod.Name+"_"+container.Name+suffix)), text.String())
				}
			}
		}
	}
}

// archive masks and escapes everything that it writes, and keeps its first error.
type archive struct {
	tar  *tar.Writer
	root string
	time time.Time
	mask func(string) string
	err  error
}

func (a *archive) encode(value any) string {
	data, err := json.MarshalIndent(value, "", "  ")
	a.err = cmp.Or(a.err, err)
	return string(data) + "\n"
}

// jsonString matches a string or a key in a JSON document.
var jsonString = regexp.MustCompile(`"(?:[^"\\]|\\.)*":?`)

func (a *archive) add(name, text string) {
	if path.Ext(name) != ".json" {
		text = a.mask(text)
	} else { // string by string, so that the document stays valid
		text = jsonString.ReplaceAllStringFunc(text, func(quoted string) string {
			if strings.HasSuffix(quoted, ":") {
				return quoted
			}
			var value string
			a.err = cmp.Or(a.err, json.Unmarshal([]byte(quoted), &value))
			return strings.TrimSpace(a.encode(a.mask(value)))
		})
	}
	if text = texts.SafeText(text); a.err == nil {
		a.err = a.tar.WriteHeader(&tar.Header{Name: path.Join(a.root, name), Mode: 0o600, Size: int64(len(text)), ModTime: a.time})
	}
	if a.err == nil {
		_, a.err = io.WriteString(a.tar, text)
	}
}
