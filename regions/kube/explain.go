package kube

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	multierror "github.com/hashicorp/go-multierror"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	utilnet "k8s.io/apimachinery/pkg/util/net"

	"quorate.dev/quorate/regions"
)

// explain wraps the error of one attempt in the type that fits it. ctx is the caller's context: if the caller gave up, the
// cluster is not to blame.
func (c *connection) explain(ctx context.Context, attempt string, err error) error {
	var explained interface{ explained() }
	switch {
	case err == nil || errors.As(err, &explained):
		return err
	case refusesCredentials(err):
		return &Forbidden{Cluster: c.name, Attempt: attempt, Err: err}
	case statusCode(err) == 0 && givenUp(ctx):
		return c.gaveUp(ctx, attempt, err)
	case givesNoAnswer(err):
		return &Unreachable{Cluster: c.name, Attempt: attempt, Err: nameMissingIssuer(err)}
	default:
		return failed{c.name, attempt, err}
	}
}

// nameMissingIssuer adds the missing certificate to the error for an API server whose chain does not lead to a trusted CA.
func nameMissingIssuer(err error) error {
	refused, ok := errors.AsType[*tls.CertificateVerificationError](err)
	if !ok || !errors.As(err, new(x509.UnknownAuthorityError)) {
		return err
	}
	issuer, missing := regions.MissingIssuer(refused.UnverifiedCertificates, nil)
	if !missing {
		return err
	}
	return fmt.Errorf("%w: the certificate of issuer %s is missing. Add that certificate to certificate-authority in the kubeconfig. If "+
		"the issuer is an intermediate CA, you can instead configure the server to send it", err, issuer)
}

// explainRead is explain for a read, to which a 500 is no answer: an API server says that when its etcd has no leader. (To
// a write it may be the answer of a webhook or of a schema.)
func (c *connection) explainRead(ctx context.Context, attempt string, err error) error {
	if statusCode(err) == http.StatusInternalServerError && !strings.Contains(err.Error(), "webhook") {
		return &Unreachable{Cluster: c.name, Attempt: attempt, Err: err}
	}
	return c.explain(ctx, attempt, err)
}

// givenUp tells whether the caller cancelled, or the caller's deadline has come. A dialler has a
// timer of its own for that deadline, which may fire a moment before the context's.
func givenUp(ctx context.Context) bool {
	deadline, limited := ctx.Deadline()
	return ctx.Err() != nil || limited && time.Until(deadline) <= 0
}

// gaveUp says that the caller, and not the cluster, ended an attempt, and by which deadline.
func (c *connection) gaveUp(ctx context.Context, attempt string, err error) error {
	<-ctx.Done() // it is done, or about to be: see givenUp
	deadline, limited := ctx.Deadline()
	if !limited || errors.Is(ctx.Err(), context.Canceled) {
		return failed{c.name, attempt, err}
	}
	for _, why := range []error{context.Cause(ctx), context.DeadlineExceeded} {
		if why != nil && !errors.Is(err, why) {
			err = fmt.Errorf("%w (%w)", err, why)
		}
	}
	return failed{c.name, attempt + ": timed out at " + deadline.UTC().Format(time.RFC3339), err}
}

func (e *Unreachable) explained() {}
func (e *Forbidden) explained()   {}

// refusesCredentials recognises 401, a missing permission, and client-go's credential helpers, whose errors have no type
// (plugin/pkg/client/auth/exec).
func refusesCredentials(err error) bool {
	return apierrors.IsUnauthorized(err) || lacksRight(err) ||
		strings.Contains(err.Error(), "getting credentials:")
}

// lacksRight tells a missing permission from an admission plugin's 403 by the
// authorizer's sentence: User "x" cannot patch resource "y", or cannot get path "/z"
// (apiserver, endpoints/handlers/responsewriters/errors.go).
func lacksRight(err error) bool {
	text := err.Error()
	if strings.Contains(text, " denied request") || strings.Contains(text, " denied the request") {
		return false // an admission policy or webhook, whose own message may contain the same words
	}
	return apierrors.IsForbidden(err) && strings.Contains(text, " cannot ") &&
		(strings.Contains(text, " resource ") || strings.Contains(text, " path "))
}

// givesNoAnswer tells whether an error is no answer: the way to the API server failed, or the server cannot serve.
func givesNoAnswer(err error) bool {
	if code := statusCode(err); code != 0 {
		return code == http.StatusBadGateway || code == http.StatusServiceUnavailable ||
			code == http.StatusGatewayTimeout || code == http.StatusTooManyRequests ||
			apierrors.IsServerTimeout(err)
	}
	var network net.Error
	var request *url.Error
	var certificate *tls.CertificateVerificationError
	var handshake tls.RecordHeaderError
	return errors.As(err, &network) || errors.As(err, &request) ||
		errors.As(err, &certificate) || errors.As(err, &handshake) ||
		errors.Is(err, context.DeadlineExceeded) || errors.Is(err, io.ErrUnexpectedEOF) ||
		utilnet.IsConnectionReset(err) || utilnet.IsConnectionRefused(err) || utilnet.IsHTTP2ConnectionLost(err)
}

// transient tells whether an idempotent request may succeed when simply repeated.
func transient(err error) bool {
	if err == nil {
		return false
	}
	var lost *Unreachable
	return errors.As(err, &lost) || statusCode(err) >= http.StatusInternalServerError && !refused(err)
}

// statusCode returns the HTTP status that the API server answered with; 0 if it did not answer.
func statusCode(err error) int {
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return 0
	}
	return int(status.Status().Code)
}

// gather makes one error of those of many requests to one cluster. A dead cluster fails every request alike, so one
// Unreachable stands for all. Of errors that differ only in the attempt, such as a dozen 401s, the first one stands for
// all.
func gather(errs []error) error {
	all := multierror.Append(nil, errs...) // flattens, drops nil
	told := map[string]bool{}
	var distinct []error
	for _, err := range all.Errors {
		if _, lost := errors.AsType[*Unreachable](err); lost {
			return err
		}
		if text := cause(err); !told[text] {
			told[text] = true
			distinct = append(distinct, err)
		}
	}
	if len(distinct) == 1 {
		return distinct[0]
	}
	return (&multierror.Error{Errors: distinct, ErrorFormat: regions.FormatErrors}).ErrorOrNil()
}

// cause returns the text of a refusal without the attempt and its URL, and the whole text of any other error.
func cause(err error) string {
	if refused, ok := errors.AsType[*Forbidden](err); ok {
		err = refused.Err
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err
	}
	return err.Error()
}
