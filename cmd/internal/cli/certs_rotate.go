package cli

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions/certificates"
)

type rotateOptions struct {
	consent
	authority, finish bool
	certificate, key  string // a user-provided CA
}

func certsRotateCommand(a *app) *cobra.Command {
	c := certsCmd{a}
	var o rotateOptions
	cmd := &cobra.Command{
		Use:   "rotate",
		Short: "Rotate the replica certificates or the CA",
		Long: "Issue new certificates to all replicas, without restarting them.\n\n" +
			"To rotate the certificate authority (CA), first run `quorate certs rotate --ca`. The replicas then trust both the current " +
			"and the new CA. Next, give every client a new certificate and ca.crt with `quorate certs client`. Finally, run `quorate " +
			"certs rotate --finish`. The replicas get certificates from the new CA and stop trusting the previous CA, so clients with " +
			"old certificates are rejected. Use the same procedure if the CA private key is lost.\n\n" +
			"Replicas can connect to each other throughout the rotation. If the database loads trusted CAs only at startup, both --ca " +
			"and --finish restart the replicas one at a time.\n\n" +
			"quorate generates the new CA, unless you provide one with --ca-certificate and --ca-key. For an intermediate CA, the " +
			"certificate file must include the chain of issuers.",
		Example: "  quorate certs rotate\n" +
			"  quorate certs rotate --ca\n" +
			"  quorate certs rotate --ca --ca-certificate ca.crt --ca-key ca.key\n" +
			"  quorate certs rotate --finish",
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.rotate(cmd.Context(), o) },
	}
	cmd.Flags().BoolVar(&o.authority, "ca", false, "start a CA rotation")
	cmd.Flags().BoolVar(&o.finish, "finish", false, "finish a CA rotation, after every client has a new certificate")
	cmd.Flags().StringVar(&o.certificate, "ca-certificate", "", "PEM `file` with the certificate of your own CA")
	cmd.Flags().StringVar(&o.key, "ca-key", "", "PEM `file` with the unencrypted private key of your own CA")
	changeFlags(cmd, &o.consent)
	allowRemovalFlag(cmd, a)
	gitOpsSuspendedFlag(cmd, a)
	expectNodesFlag(cmd, a)
	rebuiltFlag(cmd, a)
	return cmd
}

func (o rotateOptions) rotation() (planner.Rotation, error) {
	switch {
	case o.authority && o.finish:
		return "", failure.Advise(failure.Invalid(errors.New("--ca and --finish cannot be used together")),
			"first run `quorate certs rotate --ca`. After every client has a new certificate, run `quorate certs rotate --finish`")
	case (o.certificate == "") != (o.key == ""):
		return "", failure.Invalid(errors.New("--ca-certificate and --ca-key must be used together"))
	case o.certificate != "" && !o.authority:
		return "", failure.Invalid(errors.New("--ca-certificate and --ca-key require --ca"))
	case o.authority:
		return planner.RotateAuthority, nil
	case o.finish:
		return planner.RotateFinish, nil
	}
	return planner.RotateCertificates, nil
}

// next returns the CA from --ca-certificate and --ca-key, or nil if quorate should generate one.
func (o rotateOptions) next() (*certificates.CA, error) {
	if o.certificate == "" {
		return nil, nil
	}
	certificate, err := os.ReadFile(o.certificate)
	if err != nil {
		return nil, failure.Invalid(fmt.Errorf("cannot read the CA certificate: %w", err))
	}
	key, err := os.ReadFile(o.key)
	if err != nil {
		return nil, failure.Invalid(fmt.Errorf("cannot read the CA private key: %w", err))
	}
	ca, err := certificates.ReadCA(certificate, key)
	if err != nil {
		return nil, failure.Invalid(fmt.Errorf("cannot use certificate file %s and key file %s as a CA: %w", o.certificate, o.key, err))
	}
	return ca, nil
}

func (a certsCmd) rotate(ctx context.Context, o rotateOptions) error {
	rotation, err := o.rotation()
	if err != nil {
		return err
	}
	next, err := o.next()
	if err != nil {
		return err
	}
	return a.change(ctx, change{consent: o.consent, plan: func(ctx context.Context) (planned, error) {
		w, observed, err := a.session.Look(ctx, true, session.AskCA, a.programs(!o.dryRun))
		if err != nil {
			return planned{}, err
		}
		if err := issuesCertificates(w); err != nil {
			return planned{}, err
		}
		if refused := planner.RefuseRotation(w.Input(observed), rotation); refused != nil {
			return planned{w, observed, refused}, nil
		}
		if observed, err = w.Rotate(ctx, rotation, next); err != nil {
			return planned{}, err
		}
		return planned{w, observed, planner.Build(w.Input(observed))}, nil
	}})
}
