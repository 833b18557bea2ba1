package cli

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/jobfiles"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/regions"
)

// prepareScheduledRun adds the files, keys and placement of a command that runs a plan.
func (a *app) prepareScheduledRun(run *scheduledCommand, declared session.TopologyFile, s cronJobOptions) error {
	d, err := a.session.BuildDeployment(declared)
	if err != nil {
		return err
	}
	clusters := d.ClusterNames()
	if unknown := lists.Difference(s.clusters, clusters); len(unknown) > 0 {
		return failure.InvalidInput(unknownClusterError("--cluster", unknown[0], d))
	}
	if len(s.clusters) > 0 {
		clusters = s.clusters
	}
	if err := cmp.Or(s.checkNameIsFree(d), run.addTSIGKeys(d.Topology, s), run.addTopology(declared, d, s)); err != nil {
		return err
	}
	a.placeScheduledPod(run, d, clusters, s.anyNode)
	return nil
}

// addTopology adds the topology and its files, unless they are in the image.
func (run *scheduledCommand) addTopology(declared session.TopologyFile, d *session.Deployment, s cronJobOptions) error {
	if s.imageTopology != "" {
		run.files, run.topologyPath = map[string][]byte{}, s.imageTopology
		return nil
	}
	bundle, err := jobfiles.Pack(declared, d)
	run.files, run.topologyPath = bundle.Files, path.Join("/", run.name, bundle.Topology)
	return err
}

// addTSIGKeys adds the variables with the keys of spec.dns.publish, because every run publishes the DNS records.
func (run *scheduledCommand) addTSIGKeys(t *regions.Topology, s cronJobOptions) error {
	if run.publishesNoDNS {
		return nil
	}
	for _, p := range t.RFC2136Publishers() {
		field, file := "key", p.KeyFile
		if file == "" {
			field, file = "transferKey", p.TransferKeyFile
		}
		if file != "" && s.imageTopology == "" {
			return failure.WithHint(failure.InvalidInput(fmt.Errorf("the Job needs the TSIG key in %s (rfc2136.%sFile) to publish DNS "+
				"records, but a secret cannot be stored in its ConfigMap", texts.SafeValue(file), field)),
				fmt.Sprintf("in the topology, replace %[1]sFile with `%[1]sEnv: VARIABLE`, and set %[1]sName. The Job then reads the "+
					"key from a Secret", field))
		}
		run.secretVariables = append(run.secretVariables, p.KeyEnv, p.TransferKeyEnv)
	}
	run.secretVariables = lists.Difference(lists.SortedUnique(run.secretVariables), []string{""})
	return nil
}

// placeScheduledPod makes the pod run where the members of the clusters do.
func (a *app) placeScheduledPod(run *scheduledCommand, d *session.Deployment, clusters []string, anyNode bool) {
	var dropped []string
	run.placement, dropped = manifest.JobPlacement(d.Topology, d.Desired, clusters)
	run.openShift = d.Topology.Spec.PodSecurity == regions.PodSecurityOpenShift
	switch {
	case anyNode:
		run.placement = corev1.PodSpec{ImagePullSecrets: run.placement.ImagePullSecrets}
	case len(dropped) > 0 && len(clusters) > 1:
		fmt.Fprintf(a.err, "note: the Job's nodeSelector omits %s, which differs between the clusters. To use one cluster's, pass "+
			"--cluster\n", texts.SafeValue(strings.Join(dropped, ", ")))
	}
}

// checkNameIsFree keeps the printed objects from overwriting those of the deployment.
func (s cronJobOptions) checkNameIsFree(d *session.Deployment) error {
	for _, c := range d.Topology.OrderedClusters() {
		exists := func(kind string) bool { return manifest.FindObject(d.Desired[c.Name], kind, s.name) != nil }
		isState := s.name == regions.StateConfigMapName(d.Topology.Metadata.Name)
		if c.Namespace == s.namespace && (isState || exists("ConfigMap") || exists("CronJob")) {
			return failure.WithHint(failure.InvalidInput(fmt.Errorf("the deployment already has an object %s in namespace %s, which the "+
				"schedule would overwrite", s.name, s.namespace)), "pass another --name or --namespace")
		}
	}
	return nil
}

// checkProgramInImage refuses a command line that names a file by a path relative to dir, which the Job will not have. what is its source.
func (a *app) checkProgramInImage(what string, argv []string, dir string, s cronJobOptions) error {
	if len(argv) == 0 {
		return nil
	}
	at := slices.IndexFunc(argv, func(word string) bool {
		info, err := os.Stat(filepath.Join(dir, word))
		return !filepath.IsAbs(word) && err == nil && info.Mode().IsRegular() && (word != argv[0] || strings.Contains(word, "/"))
	})
	if at >= 0 && s.imageTopology == "" {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("%s uses the local file %s, which the Job will not have", what,
			texts.SafeValue(argv[at]))), "add the file to the image in --image, and use its absolute path there")
	}
	a.noteProgramInImage("the Job runs "+what, argv[0])
	return nil
}

func (a *app) noteProgramInImage(reason, program string) {
	fmt.Fprintf(a.err, "note: %s, so the image in --image must contain %s. quorate's own image has no other programs\n", reason,
		texts.SafeValue(program))
}
