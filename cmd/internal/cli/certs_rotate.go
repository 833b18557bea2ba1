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
	approvalOptions
	caFiles
	rotateCA, finish bool
}

// caFiles are the values of --ca-certificate and --ca-key.
type caFiles struct{ caCertFile, caKeyFile string }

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
		RunE: func(cmd *cobra.Command, _ []string) error { return c.rotateCertificates(cmd.Context(), o) },
	}
	cmd.Flags().BoolVar(&o.rotateCA, "ca", false, "start a CA rotation")
	cmd.Flags().BoolVar(&o.finish, "finish", false, "finish a CA rotation, after every client has a new certificate")
	cmd.Flags().StringVar(&o.caCertFile, "ca-certificate", "", "PEM `file` with the certificate of your own CA")
	cmd.Flags().StringVar(&o.caKeyFile, "ca-key", "", "PEM `file` with the unencrypted private key of your own CA")
	addChangeFlags(cmd, &o.approvalOptions)
	addRepairOutageFlag(cmd)
	addAllowRemovalFlag(cmd, a)
	addGitOpsSuspendedFlag(cmd, a)
	addExpectNodesFlag(cmd, a)
	addRebuiltFlag(cmd, a)
	return cmd
}

func (o rotateOptions) requestedRotation() (planner.Rotation, error) {
	switch {
	case o.rotateCA && o.finish:
		return "", failure.WithHint(failure.InvalidInput(errors.New("--ca and --finish cannot be used together")),
			"first run `quorate certs rotate --ca`. After every client has a new certificate, run `quorate certs rotate --finish`")
	case (o.caCertFile == "") != (o.caKeyFile == ""):
		return "", failure.InvalidInput(errors.New("--ca-certificate and --ca-key must be used together"))
	case o.caCertFile != "" && !o.rotateCA:
		return "", failure.InvalidInput(errors.New("--ca-certificate and --ca-key require --ca"))
	case o.rotateCA:
		return planner.RotateCA, nil
	case o.finish:
		return planner.RotateFinish, nil
	}
	return planner.RotateCertificates, nil
}

// readUserProvidedCA returns the CA from --ca-certificate and --ca-key, or nil if quorate should generate one.
func (o caFiles) readUserProvidedCA() (*certificates.CA, error) {
	if o.caCertFile == "" {
		return nil, nil
	}
	certificate, err := os.ReadFile(o.caCertFile)
	if err != nil {
		return nil, failure.InvalidInput(fmt.Errorf("cannot read the CA certificate: %w", err))
	}
	key, err := os.ReadFile(o.caKeyFile)
	if err != nil {
		return nil, failure.InvalidInput(fmt.Errorf("cannot read the CA private key: %w", err))
	}
	ca, err := certificates.ReadCA(certificate, key)
	if err != nil {
		return nil, failure.InvalidInput(fmt.Errorf("cannot use certificate file %s and key file %s as a CA: %w", o.caCertFile,
			o.caKeyFile, err))
	}
	return ca, nil
}

func (a certsCmd) rotateCertificates(ctx context.Context, o rotateOptions) error {
	rotation, err := o.requestedRotation()
	if err != nil {
		return err
	}
	newCA, err := o.readUserProvidedCA()
	if err != nil {
		return err
	}
	return a.planAndRun(ctx, changeRequest{approvalOptions: o.approvalOptions, buildPlan: func(ctx context.Context) (preparedPlan, error) {
		w, observed, err := a.session.LoadAndObserve(ctx, true, session.EnableCADiscovery, session.KeepInstalledVersion,
			a.allowExternalPrograms(!o.dryRun))
		if err != nil {
			return preparedPlan{}, err
		}
		if err := requireBuiltInCA(w); err != nil {
			return preparedPlan{}, err
		}
		if refused := planner.CheckRotation(w.PlanInput(observed), rotation); refused != nil {
			return preparedPlan{w, observed, refused}, nil
		}
		if observed, err = w.RequestCertRotation(ctx, rotation, newCA); err != nil {
			return preparedPlan{}, err
		}
		return preparePlan(ctx, w, observed, planner.Build), nil
	}})
}
