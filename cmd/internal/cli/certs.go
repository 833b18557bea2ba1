package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
)

type certsCmd struct{ *app }

func certsCommand(a *app) *cobra.Command {
	return newGroupCommand("certs", "Issue, check, renew and rotate TLS certificates",
		certsClientCommand(a), certsCheckCommand(a), certsRenewCommand(a), certsRotateCommand(a))
}

func certsClientCommand(a *app) *cobra.Command {
	c := certsCmd{a}
	var dir string
	cmd := &cobra.Command{
		Use:   "client NAME",
		Short: "Issue a client certificate for a database user",
		Long: "Issue a client certificate for the database user NAME.\n\n" +
			"The command writes client.NAME.crt, client.NAME.key and ca.crt, which the client uses to verify the replicas. Existing " +
			"files are never overwritten. You need permission to read the private key of the deployment's certificate authority (CA).\n" +
			"\nCertificates cannot be revoked. To remove a user's access, revoke their privileges in the database.",
		Example: "  quorate certs client shop --output-dir certs",
		Args:    validateUserNameArg,
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.issueClientCertificate(cmd.Context(), args[0], dir)
		},
	}
	cmd.Flags().StringVar(&dir, "output-dir", ".", "`directory` in which to write the files; created if it does not exist")
	return cmd
}

// userNamePattern matches names that are valid both as a user of the supported databases and in a file name.
var userNamePattern = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.-]{0,62}$`)

func validateUserNameArg(_ *cobra.Command, args []string) error {
	if len(args) != 1 {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("expected one database user name, got %d arguments", len(args))),
			"see `quorate certs client --help`")
	}
	if !userNamePattern.MatchString(args[0]) {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("invalid user name %q", args[0])),
			"use at most 63 letters, digits, dots, hyphens and underscores, starting with a letter or an underscore")
	}
	return nil
}

func (a certsCmd) issueClientCertificate(ctx context.Context, user, dir string) error {
	w, err := a.connectAsIssuer(ctx)
	if err != nil {
		return err
	}
	for _, issued := range w.Profile.Certificates.Issued {
		if issued.Server && issued.CommonName(w.Topology.Spec.DNS.Zone) == user {
			return failure.InvalidInput(fmt.Errorf("user name \"%s\" is reserved for authentication between replicas. Choose another name",
				user))
		}
	}
	paths := []string{filepath.Join(dir, "client."+user+".key"), filepath.Join(dir, "client."+user+".crt")}
	for _, path := range paths {
		if _, err := os.Lstat(path); err == nil {
			return failure.InvalidInput(fmt.Errorf("file \"%s\" already exists and will not be overwritten. Move the file, or choose "+
				"another "+
				"--output-dir", path))
		}
	}
	w.ExcludeTombstonedClusters(ctx)
	client, trusted, err := session.NewCertificateIssuer(w).IssueClientCertificate(ctx, user)
	if err != nil {
		return err
	}
	if err := createDir(dir); err != nil {
		return fmt.Errorf("--output-dir: %w", err)
	}
	ca := filepath.Join(dir, "ca.crt") // written first, because the directory may hold the CA of another deployment
	if existing, err := os.ReadFile(ca); err == nil && string(existing) != string(trusted) {
		return failure.InvalidInput(fmt.Errorf("%s already exists with different CA certificates and will not be overwritten. Choose "+
			"another "+
			"--output-dir", ca))
	} else if err != nil {
		if err := createFileWithMode(ca, trusted, 0o644); err != nil {
			return err
		}
	}
	if err := errors.Join(createFileWithMode(paths[0], client.Key(), 0o600), createFileWithMode(paths[1], client.Certificate,
		0o644)); err != nil {
		return err
	}
	fmt.Fprintf(a.out, "%s\n%s\n%s\n", paths[1], paths[0], ca)
	return nil
}

// connectAsIssuer connects to the clusters, and fails unless quorate issues the deployment's certificates.
func (a certsCmd) connectAsIssuer(ctx context.Context) (*session.Clusters, error) {
	w, err := a.session.OpenClusters(ctx)
	if err != nil {
		return nil, err
	}
	return w, requireBuiltInCA(w)
}

// connectRequiringTLS connects to the clusters, and fails unless TLS is enabled. The issuer does not matter.
func (a certsCmd) connectRequiringTLS(ctx context.Context) (*session.Clusters, error) {
	w, err := a.session.OpenClusters(ctx)
	if err == nil && !w.Topology.Secure() {
		err = failure.WithHint(failure.InvalidInput(fmt.Errorf("there are no certificates to check: spec.tls.mode in %s is \"%s\"", w.File,
			w.Topology.Spec.TLS.Mode)), "use -f to select the topology file of a database with TLS enabled")
	}
	return w, err
}

// requireBuiltInCA rejects deployments whose certificates quorate does not issue.
func requireBuiltInCA(w *session.Clusters) error {
	if !w.Topology.IssuesCertificates() {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("quorate does not issue the certificates for %s (spec.tls.mode is \"%s\")",
			w.File, w.Topology.Spec.TLS.Mode)), "use the tool that issued this database's certificates")
	}
	return nil
}
