// Command flux reconciles one overlay in one cluster for the end-to-end tests, with the apply library and the options of Flux's
// kustomize-controller. It has no source controller, health checks or pruning. To suspend reconciliation, stop the process.
//
//	flux --kubeconfig FILE --context NAME --path OVERLAY --kustomization docs/examples/pipelines/flux.yaml --interval 2s
//
// Each round reads the overlay and the Kustomization again, and prints one of these lines:
//
//	round 1 ok: StatefulSet/bank/bank configured
//	round 2 ok: unchanged
//	round 3 failed: REASON
package main

import (
	"bytes"
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/fluxcd/cli-utils/pkg/kstatus/polling"
	"github.com/fluxcd/pkg/ssa"
	"github.com/fluxcd/pkg/ssa/normalize"
	"github.com/fluxcd/pkg/ssa/utils"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/yaml"
)

const (
	fieldManager   = "kustomize-controller"
	group          = "kustomize.toolkit.fluxcd.io"
	requestTimeout = 20 * time.Second
)

// kustomization has the supported fields of a Flux Kustomization.
type kustomization struct {
	Metadata struct{ Name, Namespace string }
	Spec     struct {
		Force   bool
		Patches []types.Patch
	}
}

type reconciler struct {
	kubeconfig, context, overlay, kustomization string

	manager *ssa.ResourceManager // nil until connected
}

func main() {
	var r reconciler
	flag.StringVar(&r.kubeconfig, "kubeconfig", "", "the kubeconfig file")
	flag.StringVar(&r.context, "context", "", "the cluster's context")
	flag.StringVar(&r.overlay, "path", "", "the overlay's directory")
	flag.StringVar(&r.kustomization, "kustomization", "", "the file with the Flux Kustomization")
	interval := flag.Duration("interval", 2*time.Second, "the pause between rounds")
	flag.Parse()
	if r.kubeconfig == "" || r.context == "" || r.overlay == "" || r.kustomization == "" {
		flag.Usage()
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	for round := 1; ctx.Err() == nil; round++ {
		if changes, err := r.reconcile(ctx); err != nil {
			r.manager = nil
			fmt.Fprintf(os.Stdout, "round %d failed: %s\n", round, strings.Join(strings.Fields(err.Error()), " "))
		} else {
			fmt.Fprintf(os.Stdout, "round %d ok: %s\n", round, cmp.Or(strings.Join(changes, ", "), "unchanged"))
		}
		select {
		case <-ctx.Done():
		case <-time.After(*interval):
		}
	}
}

// reconcile runs one round, and describes the objects that it created, configured or skipped.
func (r *reconciler) reconcile(ctx context.Context) (changes []string, err error) {
	text, err := os.ReadFile(r.kustomization)
	if err != nil {
		return nil, err
	}
	var k kustomization
	if err := yaml.Unmarshal(text, &k); err != nil {
		return nil, fmt.Errorf("parse %s: %w", r.kustomization, err)
	}
	objects, err := buildOverlay(r.overlay, k.Spec.Patches)
	if err != nil {
		return nil, fmt.Errorf("build %s: %w", r.overlay, err)
	}
	if err := r.connect(); err != nil {
		return nil, err
	}
	r.manager.SetOwnerLabels(objects, k.Metadata.Name, k.Metadata.Namespace)
	applied, err := r.manager.ApplyAllStaged(ctx, objects, applyOptions(k.Spec.Force))
	if err != nil {
		return nil, err
	}
	for _, entry := range applied.Entries {
		if entry.Action != ssa.UnchangedAction {
			changes = append(changes, entry.String())
		}
	}
	return changes, nil
}

func (r *reconciler) connect() error {
	if r.manager != nil {
		return nil
	}
	file, err := clientcmd.LoadFromFile(r.kubeconfig)
	if err == nil {
		err = clientcmd.ResolveLocalPaths(file)
	}
	if err != nil {
		return err
	}
	config, err := clientcmd.NewNonInteractiveClientConfig(*file, r.context, &clientcmd.ConfigOverrides{}, nil).ClientConfig()
	if err != nil {
		return err
	}
	config.Timeout, config.QPS, config.WarningHandler = requestTimeout, -1, rest.NoWarnings{}
	c, err := client.New(config, client.Options{})
	if err != nil {
		return err
	}
	poller := polling.NewStatusPoller(c, c.RESTMapper(), polling.Options{})
	r.manager = ssa.NewResourceManager(c, poller, ssa.Owner{Field: fieldManager, Group: group})
	return nil
}

// buildOverlay builds the overlay, and then patches the result in memory.
func buildOverlay(dir string, patches []types.Patch) ([]*unstructured.Unstructured, error) {
	built, err := runKustomize(filesys.MakeFsOnDisk(), dir)
	if err != nil {
		return nil, err
	}
	wrapper, err := yaml.Marshal(types.Kustomization{Resources: []string{"built.yaml"}, Patches: patches})
	if err != nil {
		return nil, err
	}
	memory := filesys.MakeFsInMemory()
	for name, content := range map[string][]byte{"built.yaml": built, "kustomization.yaml": wrapper} {
		if err := memory.WriteFile(filepath.Join(filesys.Separator, name), content); err != nil {
			return nil, err
		}
	}
	if built, err = runKustomize(memory, filesys.Separator); err != nil {
		return nil, err
	}
	objects, err := utils.ReadObjects(bytes.NewReader(built))
	if err != nil {
		return nil, err
	}
	return objects, normalize.UnstructuredList(objects)
}

func runKustomize(files filesys.FileSystem, dir string) ([]byte, error) {
	resources, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(files, dir)
	if err != nil {
		return nil, err
	}
	return resources.AsYaml()
}

// applyOptions follows "Controlling the apply behavior of resources" in Flux's Kustomization reference.
func applyOptions(force bool) ssa.ApplyOptions {
	opts := ssa.DefaultApplyOptions()
	opts.Force, opts.ForceSelector = force, map[string]string{group + "/force": "enabled"}
	opts.ExclusionSelector = map[string]string{group + "/reconcile": "disabled", group + "/ssa": "Ignore"}
	opts.IfNotPresentSelector = map[string]string{group + "/ssa": "IfNotPresent"}
	opts.Cleanup.Exclusions = map[string]string{group + "/ssa": "Merge"}
	opts.Cleanup.Annotations = []string{corev1.LastAppliedConfigAnnotation}
	// Flux takes over the fields of the managers with these prefixes, and then removes those that Git lacks.
	opts.Cleanup.FieldManagers = []ssa.FieldManager{{Name: "kubectl", OperationType: metav1.ManagedFieldsOperationApply}}
	for _, prefix := range []string{"kubectl", "before-first-apply", fieldManager} {
		opts.Cleanup.FieldManagers = append(opts.Cleanup.FieldManagers,
			ssa.FieldManager{Name: prefix, OperationType: metav1.ManagedFieldsOperationUpdate})
	}
	return opts
}
