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
	Asked bool
	// Kept has the PEM certificates of the CAs whose keys are stored in clusters, and KeptIn names those clusters. Both are empty if no
	// reachable cluster has a key.
	Kept   string
	KeptIn []string
	// Unread is the reason why the CA Secrets could not be read, if any.
	Unread string
	// Problem describes what is wrong with the stored CAs, if anything.
	Problem string
	// Replaces is the generation in which the replicas trust a CA that was created to replace one with a lost key, or 0.
	Replaces int
	// Trust describes the CAs that the replicas trust.
	Trust certificates.Trust
}

const codeLostCA = "ca-lost"

// signer tells whether a CA key is available to sign the plan's certificates.
type signer int

const (
	signerKept    signer = iota // a cluster has the key, or this was not checked
	signerFirst                 // the run creates the first CA
	signerGone                  // no key, and only the database's volumes remain
	signerLost                  // no key, and running replicas trust the CA
	signerAway                  // an unavailable cluster may have the key
	signerForeign               // the replicas do not trust the stored CA
	signerSpoilt                // the user must repair the CA Secret
)

func (in Input) signer() signer {
	certified := in.certifiedClusters()
	switch ca := in.CA; {
	case !ca.Asked || ca.Unread != "":
		return signerKept
	case ca.Problem != "":
		return signerSpoilt
	case ca.Kept != "" && len(certified) > 0 && ca.Trust.Trusted != "" && !ca.Trust.Includes(ca.Kept):
		return signerForeign
	case ca.Kept != "":
		return signerKept
	case len(in.away()) > 0 && (len(certified) > 0 || in.hadClients()):
		return signerAway
	case len(certified) > 0:
		return signerLost
	case in.hadClients():
		return signerGone
	}
	return signerFirst
}

// certifiedClusters returns the clusters in which replicas run with certificates, so that they and their clients depend on a CA.
func (in Input) certifiedClusters() []string {
	var out []string
	for _, state := range in.states() {
		if Certified(in.Topology, state) {
			out = append(out, state.Cluster)
		}
	}
	return out
}

// Certified reports whether any replica in the cluster runs with certificates.
func Certified(t *regions.Topology, state regions.ClusterState) bool {
	return slices.ContainsFunc(state.Pods, func(pod regions.PodState) bool { return pod.Running() && !RunsInsecurely(t, state, pod) })
}

// hadClients reports whether a stopped database probably had clients with certificates: its state ConfigMap shows that it has data, or
// there are PVCs without a state ConfigMap. It is false if any replica runs, or last ran, without certificates.
func (in Input) hadClients() bool {
	recorded, claims, data := false, false, false
	for _, s := range in.states() {
		if slices.ContainsFunc(s.Pods, regions.PodState.Running) || hadNone(in.Topology, s) {
			return false // callers have ruled out running replicas with certificates
		}
		database := s.Record.Database
		recorded, claims = recorded || s.Record.Exists, claims || len(s.Claims) > 0
		data = data || database.ClusterID != "" || database.Installed != "" || database.IntentRun != ""
	}
	return data || claims && !recorded
}

func hadNone(t *regions.Topology, state regions.ClusterState) bool {
	return slices.ContainsFunc(state.StatefulSets, func(set regions.StatefulSetState) bool {
		return slices.ContainsFunc(set.Revisions, func(r regions.Revision) bool {
			return r.Name == set.CurrentRevision && securityOf(t, r.Template) == insecure
		})
	})
}

// AsksCA reports whether certificates must be issued, so that the plan needs Input.CA.
func AsksCA(in Input) bool {
	return in.Topology.IssuesCertificates() && !in.Offline && (in.Rotation != "" || len(in.uncertified()) > 0)
}

// uncertified returns the reason for each available cluster that needs new certificates.
func (in Input) uncertified() map[string]string {
	out := map[string]string{}
	for _, s := range in.states() {
		if why := certificates.DueIn(in.Topology, s.Cluster, s.Certificates, in.Now); why != "" {
			out[s.Cluster] = why
		}
	}
	return out
}

// replacement returns the generation in which the replicas also trust the new CA, if the user asked to rotate a CA whose key is lost. It
// returns 0 if no key is lost, or if the replicas already trust the new CA.
func (in Input) replacement() int {
	if in.Rotation != RotateAuthority {
		return 0
	}
	_, highest := certificates.Generations(in.states())
	next := in.CA.Replaces
	if in.signer() == signerLost {
		next = certificates.AfterLoss(highest)
	}
	if next <= highest {
		return 0
	}
	return next
}

// TrustUnrecorded returns, by cluster, the PEM trust bundles that differ from the state ConfigMap because an earlier version of quorate
// issued the certificates. It omits bundles that the replicas may not have loaded yet.
func TrustUnrecorded(in Input) map[string]string {
	out := map[string]string{}
	for _, s := range in.states() {
		certs := s.Certificates
		known := certs != nil && certs.Trusted != "" && certs.Unmounted == "" && s.Record.Exists && s.Record.Trust.Unproven == ""
		if known && in.Topology.IssuesCertificates() && s.Record.Trust.Trusted != certs.Trusted {
			out[s.Cluster] = certs.Trusted
		}
	}
	return out
}

// MakesCA returns an error if a run may not create a CA although no cluster has one. Otherwise it returns the PEM certificate of the
// previous CA that the replicas must still trust, if any.
func MakesCA(in Input) (former string, err error) {
	if refusal := RefusedCA(in); refusal != nil {
		return "", fmt.Errorf("%s: %s", refusal.Message, refusal.Hint)
	}
	if in.signer() == signerLost {
		return in.CA.Trust.Trusted, nil
	}
	return "", nil
}

// refuseUnsigned refuses a plan whose certificates cannot be signed, or would be rejected by the replicas.
func refuseUnsigned(pic *picture, d *draft) {
	if !AsksCA(pic.Input) {
		return
	}
	if refusal := RefusedCA(pic.Input); refusal != nil {
		d.refuse(*refusal)
		return
	}
	switch pic.signer() {
	case signerGone:
		d.note("a new CA will be created, and existing client certificates will be rejected. Issue a new certificate to every client " +
			"with `quorate certs client`")
	case signerLost:
		noteLost(pic, d)
	default:
		if pic.CA.Unread != "" && (len(pic.certifiedClusters()) > 0 || pic.hadClients()) {
			d.note("cannot check whether any cluster has the CA key (the apply may fail if the key is lost): " + pic.CA.Unread)
		}
	}
}

func noteLost(pic *picture, d *draft) {
	d.note("no cluster has the private key of the current CA, so quorate creates a new CA. The replicas will trust both CAs. " +
		strings.Join(pic.CA.Trust.Told, "; "))
	if without := pic.withoutKeys(); len(without) > 0 {
		d.note(fmt.Sprintf("the replicas in %s have also lost their private keys, so they get certificates from the new CA immediately. "+
			"Clients must trust the new CA to connect to these replicas. While the certificates reload, new connections between "+
			"replicas fail briefly", strings.Join(without, ", ")))
	}
}

// withoutKeys returns the clusters whose replicas run with certificates that are no longer in any Secret.
func (in Input) withoutKeys() []string {
	return slices.DeleteFunc(in.certifiedClusters(), func(cluster string) bool {
		certs := stateOf(in.states(), cluster).Certificates
		return certs != nil && !certs.Gone
	})
}

// RefusedCA returns the refusal if certificates cannot be issued, and otherwise nil.
func RefusedCA(in Input) *Refusal {
	secret := regions.CAName(in.Topology.Metadata.Name)
	restore := fmt.Sprintf("restore Secret %s from a backup into its original namespace in any one cluster", secret)
	told := strings.Join(in.CA.Trust.Told, "; ")
	switch in.signer() {
	case signerAway:
		return &Refusal{
			Code: "ca-away", Message: fmt.Sprintf("no reachable cluster has the CA key; it may be in %s", strings.Join(in.away(), ", ")),
			Hint: "re-run the command when all clusters are reachable",
		}
	case signerSpoilt:
		return &Refusal{Code: "ca-unfit", Message: in.CA.Problem, Hint: "fix the CA Secret, then re-run the command"}
	case signerForeign:
		return &Refusal{
			Code: "ca-foreign", Message: fmt.Sprintf("the CA in Secret %s in %s is not the CA that the replicas trust (%s)", secret,
				strings.Join(in.CA.KeptIn, ", "), told),
			Hint: "restore the correct Secret from a backup. Without a backup, delete the Secret in these clusters, then create a new " +
				"CA with `quorate certs rotate --ca`",
		}
	case signerGone:
		if in.NewCA {
			return nil
		}
		return &Refusal{
			Code: "ca-gone", Message: "only the database's volumes remain, and no cluster has the CA key. If a new CA is created, every " +
				"client needs a new certificate",
			Hint: restore + ". If you have no backup, create a new CA: quorate apply --new-ca",
		}
	case signerLost:
		return in.refusedWhileLost(restore, told)
	default:
		return nil
	}
}

// refusedWhileLost handles running replicas whose CA key is lost. It allows only a CA rotation, and only if the currently trusted CA is
// known.
func (in Input) refusedWhileLost(restore, told string) *Refusal {
	afresh := "stop all replicas at once (`kubectl scale statefulset NAME --replicas=0` in every cluster). Then run `quorate apply " +
		"--new-ca` to start them with new certificates"
	switch without := in.withoutKeys(); {
	case in.Rotation != RotateAuthority:
		return &Refusal{
			Code: codeLostCA, Message: "cannot issue certificates: no cluster has the private key of the CA that the replicas trust" +
				in.dueText(),
			Hint: restore + ". If you have no backup, create a new CA with `quorate certs rotate --ca`. The replicas will trust both " +
				"the current CA and the new CA",
		}
	case in.CA.Trust.Trusted == "":
		return &Refusal{
			Code: "ca-unknown", Message: "cannot issue certificates: no cluster has the CA key, and it is unclear which CA a majority " +
				"of replicas trust: " + told,
			Hint: restore + ". If you have no backup, " + afresh,
		}
	case len(without) > 0 && in.Profile.Certificates.TrustedAtStart:
		return &Refusal{
			Code: "ca-keyless", Hint: fmt.Sprintf("restore Secret %s in %s from a backup. If you have no backup, %s",
				regions.CertificatesName(in.Topology.Metadata.Name), strings.Join(without, ", "), afresh),
			Message: fmt.Sprintf("the CA key and the private keys of the replicas in %s are lost. A CA rotation cannot fix this: the "+
				"replicas would reject each other's certificates, because this database loads trusted CAs only at startup",
				strings.Join(without,
					", ")),
		}
	}
	return nil
}

// dueText names the first cluster that needs certificates, with the reason, in parentheses. It is empty if there is none.
func (in Input) dueText() string {
	due := in.uncertified()
	for _, c := range in.Topology.OrderedClusters() {
		if why := due[c.Name]; why != "" {
			return fmt.Sprintf(" (%s: %s)", c.Name, why)
		}
	}
	return ""
}
