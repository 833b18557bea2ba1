package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// CA describes the deployment's certificate authority when certificates must be issued (see NeedsCAStatus). It contains no key.
type CA struct {
	WasRead bool
	// Retained has the PEM certificates of the CAs whose keys are stored in clusters, and RetainedIn names those clusters. Both are empty
	// if no reachable cluster has a key.
	Retained   string
	RetainedIn []string
	// Supplied is set if the user has passed a saved CA to a restore. It counts as kept.
	Supplied bool
	// Unread is the reason why the CA Secrets could not be read, if any.
	Unread string
	// Problem describes what is wrong with the stored CAs, if anything.
	Problem string
	// Replaces is the generation in which the replicas trust a CA that was created to replace one with a lost key, or 0.
	Replaces int
	// Trust describes the CAs that the replicas trust.
	Trust certificates.MajorityTrust
}

const codeCAKeyLost = "ca-lost"

// caKeyStatus indicates whether a CA key is available to sign the plan's certificates.
type caKeyStatus int

const (
	caKeyAvailable        caKeyStatus = iota // a cluster has the key, or this was not checked
	caKeyNotCreated                          // the run creates the first CA
	caKeyLostDatabaseDown                    // no key, and only the database's volumes remain
	caKeyLost                                // no key, and running replicas trust the CA
	caKeyUnreachable                         // an unavailable cluster may have the key
	caKeyUntrusted                           // the replicas do not trust the stored CA
	caKeyInvalid                             // the user must repair the CA Secret
)

func (in Input) caKeyStatus() caKeyStatus {
	certified := in.clustersWithCertificates()
	switch ca := in.CA; {
	case !ca.WasRead || ca.Unread != "":
		return caKeyAvailable
	case ca.Problem != "":
		return caKeyInvalid
	case ca.Retained != "" && len(certified) > 0 && ca.Trust.Trusted != "" && !ca.Trust.IncludesAny(ca.Retained):
		return caKeyUntrusted
	case ca.Retained != "":
		return caKeyAvailable
	case len(in.unavailableClusters()) > 0 && (len(certified) > 0 || in.hadTLSClients()):
		return caKeyUnreachable
	case len(certified) > 0:
		return caKeyLost
	case in.hadTLSClients():
		return caKeyLostDatabaseDown
	}
	return caKeyNotCreated
}

// clustersWithCertificates returns the clusters in which replicas run with certificates, so that they and their clients depend on a CA.
func (in Input) clustersWithCertificates() []string {
	var out []string
	for _, state := range in.availableStates() {
		if RunsWithCertificates(in.Topology, state) {
			out = append(out, state.Cluster)
		}
	}
	return out
}

// RunsWithCertificates reports whether any replica in the cluster runs with certificates.
func RunsWithCertificates(t *regions.Topology, state regions.ClusterState) bool {
	return slices.ContainsFunc(state.AllPods(), func(pod regions.PodState) bool { return pod.Running() && !RunsWithoutTLS(t, state, pod) })
}

// hadTLSClients reports whether a stopped database probably had clients with certificates: its state ConfigMap shows that it has data, or
// there are PVCs without a state ConfigMap. It is false if any replica runs, or last ran, without certificates.
func (in Input) hadTLSClients() bool {
	recorded, pvcs, data := false, false, false
	for _, s := range in.availableStates() {
		if slices.ContainsFunc(s.AllPods(), regions.PodState.Running) || lastRanWithoutTLS(in.Topology, s) {
			return false // callers have ruled out running replicas with certificates
		}
		database := s.Stored.Database
		recorded, pvcs = recorded || s.Stored.Exists, pvcs || len(s.PVCs) > 0
		data = data || database.ClusterID != "" || database.Installed != "" || database.IntentRun != ""
	}
	return data || pvcs && !recorded
}

func lastRanWithoutTLS(t *regions.Topology, state regions.ClusterState) bool {
	return slices.ContainsFunc(state.StatefulSets, func(sts regions.StatefulSetState) bool {
		return slices.ContainsFunc(sts.Revisions, func(r regions.Revision) bool {
			return r.Name == sts.CurrentRevision && tlsLevelOf(t, r.Template) == tlsDisabled
		})
	})
}

// NeedsCAStatus reports whether certificates must be issued, so that the plan needs Input.CA.
func NeedsCAStatus(in Input) bool {
	return in.Topology.IssuesCertificates() && !in.Offline && (in.Rotation != "" || len(in.certificatesDue()) > 0)
}

// certificatesDue returns the reason for each available cluster that needs new certificates.
func (in Input) certificatesDue() map[string]string {
	out := map[string]string{}
	for _, s := range in.availableStates() {
		if why := certificates.ClusterRenewalReason(in.Topology, s.Cluster, s.Certificates, in.Now); why != "" {
			out[s.Cluster] = why
		}
	}
	return out
}

// lostCAReplacementGeneration returns the generation in which the replicas also trust the new CA, if the user asked to rotate a CA whose
// key is lost. It returns 0 if no key is lost, or if the replicas already trust the new CA.
func (in Input) lostCAReplacementGeneration() int {
	if in.Rotation != RotateCA {
		return 0
	}
	_, highest := certificates.GenerationRange(in.availableStates())
	next := in.CA.Replaces
	if in.caKeyStatus() == caKeyLost {
		next = certificates.GenerationAfterKeyLoss(highest)
	}
	if next <= highest {
		return 0
	}
	return next
}

// UnrecordedTrustBundles returns, by cluster, the PEM trust bundles that differ from the state ConfigMap because an earlier version of
// quorate issued the certificates. It omits bundles that the replicas may not have loaded yet.
func UnrecordedTrustBundles(in Input) map[string]string {
	out := map[string]string{}
	for _, s := range in.availableStates() {
		certs := s.Certificates
		known := certs != nil && certs.Trusted != "" && certs.Unmounted == "" && s.Stored.Exists && s.Stored.Trust.Unproven == ""
		if known && in.Topology.IssuesCertificates() && s.Stored.Trust.Trusted != certs.Trusted {
			out[s.Cluster] = certs.Trusted
		}
	}
	return out
}

// CheckCACreation returns an error if a run may not create a CA although no cluster has one. Otherwise it returns the PEM certificate of
// the previous CA that the replicas must still trust, if any.
func CheckCACreation(in Input) (previous string, err error) {
	if refusal := CARefusal(in); refusal != nil {
		return "", fmt.Errorf("%s: %s", refusal.Message, refusal.Hint)
	}
	if in.caKeyStatus() == caKeyLost {
		return in.CA.Trust.Trusted, nil
	}
	return "", nil
}

// refuseUnusableCA refuses a plan whose certificates cannot be signed, or would be rejected by the replicas.
func refuseUnusableCA(ps *planState, b *planBuilder) {
	if !NeedsCAStatus(ps.Input) {
		return
	}
	if refusal := CARefusal(ps.Input); refusal != nil {
		if ps.restoring && ps.caKeyStatus() == caKeyLostDatabaseDown { // an apply would start the replicas on the volumes to replace
			refusal.Hint = "re-run the command with the saved CA (--ca-certificate and --ca-key), or with --new-ca if you have none"
		}
		b.addRefusal(*refusal)
		return
	}
	switch ps.caKeyStatus() {
	case caKeyLostDatabaseDown:
		b.addNote("a new CA will be created, and existing client certificates will be rejected. Issue a new certificate to every client " +
			"with `quorate certs client`")
	case caKeyLost:
		noteLostCAKey(ps, b)
	default:
		if ps.CA.Unread != "" && (len(ps.clustersWithCertificates()) > 0 || ps.hadTLSClients()) {
			b.addNote("cannot check whether any cluster has the CA key (the apply may fail if the key is lost): " + ps.CA.Unread)
		}
	}
}

// announceNewCA reports that a restore creates a CA, or did so before it was interrupted. Unlike a new database, a restored one has
// clients.
func announceNewCA(ps *planState, b *planBuilder) {
	const consequence = "Existing clients cannot connect until they have a new certificate and ca.crt from `quorate certs client`"
	switch status := ps.caKeyStatus(); {
	case status == caKeyLostDatabaseDown: // refuseUnusableCA has added a note
	case status == caKeyNotCreated:
		b.addNote("no cluster has the CA of the original database, so this plan creates a new CA. " + consequence + ". To use a saved " +
			"CA instead, pass --ca-certificate and --ca-key")
	case !ps.CA.Supplied && slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool {
		return s.Stored.Restore.IsUnfinished() && s.Stored.Restore.NewCA
	}):
		b.addNote("an earlier attempt has created a new CA. " + consequence)
	default:
		return
	}
	b.plan.Recovery.NewCA = true
}

func noteLostCAKey(ps *planState, b *planBuilder) {
	b.addNote("no cluster has the private key of the current CA, so quorate creates a new CA. The replicas will trust both CAs. " +
		strings.Join(ps.CA.Trust.Reports, "; "))
	if keyless := ps.clustersWithLostKeys(); len(keyless) > 0 {
		b.addNote(fmt.Sprintf("the replicas in %s have also lost their private keys, so they get certificates from the new CA "+
			"immediately. "+
			"Clients must trust the new CA to connect to these replicas. While the certificates reload, new connections between "+
			"replicas fail briefly", strings.Join(keyless, ", ")))
	}
}

// clustersWithLostKeys returns the clusters whose replicas run with certificates that are no longer in any Secret.
func (in Input) clustersWithLostKeys() []string {
	return slices.DeleteFunc(in.clustersWithCertificates(), func(cluster string) bool {
		certs := findClusterState(in.availableStates(), cluster).Certificates
		return certs != nil && !certs.IsMissing
	})
}

// CARefusal returns the refusal if certificates cannot be issued, and otherwise nil.
func CARefusal(in Input) *Refusal {
	secret := regions.CASecretName(in.Topology.Metadata.Name)
	restore := fmt.Sprintf("restore Secret %s from a backup into its original namespace in any one cluster", secret)
	trustDetails := strings.Join(in.CA.Trust.Reports, "; ")
	switch in.caKeyStatus() {
	case caKeyUnreachable:
		return &Refusal{
			Code: "ca-away", Message: fmt.Sprintf("no reachable cluster has the CA key; it may be in %s",
				strings.Join(in.unavailableClusters(), ", ")),
			Hint: "re-run the command when all clusters are reachable",
		}
	case caKeyInvalid:
		return &Refusal{Code: "ca-unfit", Message: in.CA.Problem, Hint: "fix the CA Secret, then re-run the command"}
	case caKeyUntrusted:
		return &Refusal{
			Code: "ca-foreign", Message: fmt.Sprintf("the CA in Secret %s in %s is not the CA that the replicas trust (%s)", secret,
				strings.Join(in.CA.RetainedIn, ", "), trustDetails),
			Hint: "restore the correct Secret from a backup. Without a backup, delete the Secret in these clusters, then create a new " +
				"CA with `quorate certs rotate --ca`",
		}
	case caKeyLostDatabaseDown:
		if in.NewCA {
			return nil
		}
		return &Refusal{
			Code: "ca-gone", Message: "only the database's volumes remain, and no cluster has the CA key. If a new CA is created, every " +
				"client needs a new certificate",
			Hint: restore + ". If you have no backup, create a new CA: quorate apply --new-ca",
		}
	case caKeyLost:
		return in.lostCAKeyRefusal(restore, trustDetails)
	default:
		return nil
	}
}

// lostCAKeyRefusal handles running replicas whose CA key is lost. It allows only a CA rotation, and only if the currently trusted CA is
// known.
func (in Input) lostCAKeyRefusal(restore, trustDetails string) *Refusal {
	restartAll := "stop all replicas at once (`kubectl scale statefulset NAME --replicas=0` in every cluster). Then run `quorate apply " +
		"--new-ca` to start them with new certificates"
	switch keyless := in.clustersWithLostKeys(); {
	case in.Rotation != RotateCA:
		return &Refusal{
			Code: codeCAKeyLost, Message: "cannot issue certificates: no cluster has the private key of the CA that the replicas trust" +
				in.describeFirstDue(),
			Hint: restore + ". If you have no backup, create a new CA with `quorate certs rotate --ca`. The replicas will trust both " +
				"the current CA and the new CA",
		}
	case in.CA.Trust.Trusted == "":
		return &Refusal{
			Code: "ca-unknown", Message: "cannot issue certificates: no cluster has the CA key, and it is unclear which CA a majority " +
				"of replicas trust: " + trustDetails,
			Hint: restore + ". If you have no backup, " + restartAll,
		}
	case len(keyless) > 0 && in.Profile.Certificates.TrustedAtStart:
		return &Refusal{
			Code: "ca-keyless", Hint: fmt.Sprintf("restore Secret %s in %s from a backup. If you have no backup, %s",
				regions.CertificatesName(in.Topology.Metadata.Name), strings.Join(keyless, ", "), restartAll),
			Message: fmt.Sprintf("the CA key and the private keys of the replicas in %s are lost. A CA rotation cannot fix this: the "+
				"replicas would reject each other's certificates, because this database loads trusted CAs only at startup",
				strings.Join(keyless,
					", ")),
		}
	}
	return nil
}

// describeFirstDue names the first cluster that needs certificates, with the reason, in parentheses. It is empty if there is none.
func (in Input) describeFirstDue() string {
	due := in.certificatesDue()
	for _, c := range in.Topology.OrderedClusters() {
		if why := due[c.Name]; why != "" {
			return fmt.Sprintf(" (%s: %s)", c.Name, why)
		}
	}
	return ""
}
