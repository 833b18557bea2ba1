package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// CA is what is known about a deployment's certificate authority, if certificates have to be issued (AsksCA). It contains no key.
type CA struct {
	Asked bool
	// Kept has the certificates of the authorities whose keys clusters keep, as PEM, and KeptIn names these clusters. Both are
	// empty if no cluster that answers keeps one.
	Kept   string
	KeptIn []string
	// Unread says why nobody could look for them. It is empty if they were looked for.
	Unread string
	// Problem is what is wrong with the authorities that are kept; empty: nothing.
	Problem string
	// Replaces is the generation in which the replicas trust an authority that was made because the key of the present one is
	// lost; 0: there is none.
	Replaces int
	// Trust says which authorities the replicas trust.
	Trust certificates.Trust
}

// codeLostCA is the code of the refusal if nobody can sign the certificates.
const codeLostCA = "ca-lost"

// signer says who can sign the certificates of a plan.
type signer int

const (
	signerKept    signer = iota // a cluster keeps the key, or nobody has looked
	signerFirst                 // nobody yet: a run makes the first authority
	signerGone                  // nobody, and only disks are left of the database
	signerLost                  // nobody, while replicas trust an authority
	signerAway                  // nobody that answers: a silent cluster may keep the key
	signerForeign               // one that the replicas do not trust
	signerSpoilt                // nobody until a person has repaired what the clusters keep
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

// certifiedClusters returns the clusters in which replicas run with certificates: they and their clients depend on an authority.
func (in Input) certifiedClusters() []string {
	var out []string
	for _, state := range in.states() {
		if Certified(in.Topology, state) {
			out = append(out, state.Cluster)
		}
	}
	return out
}

// Certified reports whether any replica of the cluster runs with certificates.
func Certified(t *regions.Topology, state regions.ClusterState) bool {
	return slices.ContainsFunc(state.Pods, func(pod regions.PodState) bool { return pod.Running() && !RunsInsecurely(t, state, pod) })
}

// hadClients reports whether a database that is down probably had clients with certificates: its record says that it has data,
// or there are disks without a record. If any replica runs, or last ran, without certificates, nobody depends on an authority.
func (in Input) hadClients() bool {
	recorded, claims, data := false, false, false
	for _, s := range in.states() {
		if slices.ContainsFunc(s.Pods, regions.PodState.Running) || hadNone(in.Topology, s) {
			return false // without certificates: no replica that has some runs where this is asked
		}
		database := s.Record.Database
		recorded, claims = recorded || s.Record.Exists, claims || len(s.Claims) > 0
		data = data || database.ClusterID != "" || database.Installed != "" || database.IntentRun != ""
	}
	return data || claims && !recorded
}

// hadNone reports whether the replicas of a cluster last ran without certificates.
func hadNone(t *regions.Topology, state regions.ClusterState) bool {
	return slices.ContainsFunc(state.StatefulSets, func(set regions.StatefulSetState) bool {
		return slices.ContainsFunc(set.Revisions, func(r regions.Revision) bool {
			return r.Name == set.CurrentRevision && securityOf(t, r.Template) == insecure
		})
	})
}

// AsksCA reports whether some certificates have to be issued, so that the plan depends on who keeps the key of the certificate
// authority and on which authorities the replicas trust.
func AsksCA(in Input) bool {
	return in.Topology.IssuesCertificates() && !in.Offline && (in.Rotation != "" || len(in.uncertified()) > 0)
}

// uncertified returns the clusters that answer and need new certificates, each with the reason.
func (in Input) uncertified() map[string]string {
	out := map[string]string{}
	for _, s := range in.states() {
		if why := certificates.DueIn(in.Topology, s.Cluster, s.Certificates, in.Now); why != "" {
			out[s.Cluster] = why
		}
	}
	return out
}

// replacement returns the generation in which the replicas trust the next authority too, if somebody asked to replace one whose
// key is lost. It returns 0 if no key is lost, or if the replicas trust the next one already.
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

// TrustUnrecorded returns the authorities that the replicas of each cluster trust, as PEM, if the record of the cluster
// differs: an earlier version of quorate gave them their certificates. Authorities that the replicas may not have read yet are
// left out.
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

// MakesCA returns nil if a run may make a certificate authority because no cluster keeps one, and the authority that the
// replicas go on trusting beside it, as PEM. The error says why it may not.
func MakesCA(in Input) (former string, err error) {
	if refusal := RefusedCA(in); refusal != nil {
		return "", fmt.Errorf("%s: %s", refusal.Message, refusal.Hint)
	}
	if in.signer() == signerLost {
		return in.CA.Trust.Trusted, nil
	}
	return "", nil
}

// refuseUnsigned refuses a plan whose certificates nobody can sign, or would be refused by the replicas.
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

// noteLost says what follows from the loss of the authority's key.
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

// RefusedCA says why certificates cannot be issued, and what to do. It returns nil if they can.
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

// refusedWhileLost is for replicas that run while the key of their authority is lost. Only a replacement of the authority is
// allowed, and only if it is known which authorities to trust meanwhile.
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

// dueText names the first cluster that needs certificates, with the reason, in brackets. It is empty if none does.
func (in Input) dueText() string {
	due := in.uncertified()
	for _, c := range in.Topology.OrderedClusters() {
		if why := due[c.Name]; why != "" {
			return fmt.Sprintf(" (%s: %s)", c.Name, why)
		}
	}
	return ""
}
