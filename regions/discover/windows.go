package discover

// clustersWithWindowsNodes ignores tainted nodes. AKS and EKS do not taint their Windows nodes.
func (b *proposalBuilder) clustersWithWindowsNodes() string {
	return b.clusterNamesWhere(func(f ProposedCluster) bool { return f.windowsNodes > 0 })
}

func (b *proposalBuilder) writeLinuxSelector(w *yamlWriter) {
	if names := b.clustersWithWindowsNodes(); names != "" {
		w.writeComment(2, "Keeps the pods off the Windows nodes of "+names+".")
		w.writeLinef(`  patches:
    - target: {kind: StatefulSet|Deployment}
      patch: |-
        kind: StatefulSet
        metadata: {name: any}
        spec: {template: {spec: {nodeSelector: {kubernetes.io/os: linux}}}}`)
	}
}

func (b *proposalBuilder) windowsTasks() []string {
	if names := b.clustersWithWindowsNodes(); names != "" {
		return []string{"check that the Linux nodes of " + names + " are enough. Their Windows nodes can run no replica, so init has not " +
			"counted them, and spec.patches selects Linux nodes"}
	}
	return nil
}
