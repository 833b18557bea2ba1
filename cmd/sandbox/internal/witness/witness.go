package witness

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	prefix = "/quorate/witness/"
	// answerTimeout limits one request to one member, after which the next member is used.
	answerTimeout = time.Second
	readEvery     = 5
	// findTimeout limits the final read of all keys, including retries.
	findTimeout = 30 * time.Second
)

// Witness writes to and reads from an etcd cluster. It uses one member until a request fails, then switches to the next.
type Witness struct {
	Endpoints []string // URLs with DNS names, such as http://etcd-0.eu1.etcd.example.com:2379
	Pause     time.Duration
	Log       io.Writer // receives one LogEntry per line
	Now       func() time.Time
	// Certificates contains ca.crt, client.witness.crt and client.witness.key. If it is empty, TLS is not used.
	Certificates string

	members []*clientv3.Client
	current int
	number  int
	acked   int // 0 before the first acknowledged write
}

// Run writes until ctx is done, then reads all keys back. It returns an error only if the check itself cannot run; database errors are
// recorded in the log.
func (w *Witness) Run(ctx context.Context) (err error) {
	if len(w.Endpoints) == 0 {
		return errors.New("no etcd endpoints specified: use --endpoints")
	}
	defer func() { err = errors.Join(err, w.close()) }()
	security, err := w.security()
	if err != nil {
		return err
	}
	for _, endpoint := range w.Endpoints {
		client, err := clientv3.New(clientv3.Config{
			Endpoints: []string{endpoint}, DialTimeout: answerTimeout, Logger: zap.NewNop(), TLS: security,
		})
		if err != nil {
			return fmt.Errorf("create an etcd client for %s: %w", endpoint, err)
		}
		w.members = append(w.members, client)
	}
	tick := time.NewTicker(w.Pause)
	defer tick.Stop()
	for ctx.Err() == nil {
		if err := w.round(ctx); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
	return w.find(context.WithoutCancel(ctx))
}

// security returns the mutual TLS configuration, or nil if CertDir is empty.
func (w *Witness) security() (*tls.Config, error) {
	if w.Certificates == "" {
		return nil, nil
	}
	file := filepath.Join(w.Certificates, "client.witness")
	pair, err := tls.LoadX509KeyPair(file+".crt", file+".key")
	if err != nil {
		return nil, fmt.Errorf("read the witness's client certificate: %w", err)
	}
	trusted, err := os.ReadFile(filepath.Join(w.Certificates, "ca.crt"))
	if err != nil {
		return nil, fmt.Errorf("read the CA certificate: %w", err)
	}
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(trusted)
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: authorities, MinVersion: tls.VersionTLS12}, nil
}

// round writes the next sequence number, and periodically reads back the last acknowledged one.
func (w *Witness) round(ctx context.Context) error {
	w.number++
	n := w.number
	err := w.try(ctx, OpWrite, n, func(ctx context.Context, member *clientv3.Client, _ *Entry) error {
		_, err := member.Put(ctx, key(n), strconv.Itoa(n))
		return err
	})
	if err != nil || n%readEvery != 0 || w.acked == 0 {
		return err
	}
	return w.try(ctx, OpRead, w.acked, func(ctx context.Context, member *clientv3.Client, entry *Entry) error {
		got, err := member.Get(ctx, key(entry.N))
		if err == nil {
			entry.Missing = got.Count == 0
		}
		return err
	})
}

// try runs one operation on the current member and logs it. After a failure, it switches to the next member. It returns an error only if
// the log cannot be written.
func (w *Witness) try(ctx context.Context, op string, n int, do func(context.Context, *clientv3.Client, *Entry) error) error {
	entry := Entry{Op: op, N: n, Endpoint: w.Endpoints[w.current]}
	started := w.Now()
	bounded, cancel := context.WithTimeout(ctx, answerTimeout)
	err := do(bounded, w.members[w.current], &entry)
	cancel()
	if err != nil && ctx.Err() != nil {
		return nil // Cancelled by the caller, so not a database failure.
	}
	entry.At = w.Now()
	entry.Took = float64(entry.At.Sub(started).Microseconds()) / 1000
	switch {
	case err != nil:
		entry.Error = err.Error()
		w.current = (w.current + 1) % len(w.members)
	case op == OpWrite:
		w.acked = n
	}
	return w.log(entry)
}

// find reads all keys from the first member that responds.
func (w *Witness) find(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()
	for {
		var found []int
		err := w.try(ctx, OpFind, 0, func(ctx context.Context, member *clientv3.Client, entry *Entry) error {
			got, err := member.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
			if err != nil {
				return err
			}
			for _, kv := range got.Kvs {
				n, err := strconv.Atoi(strings.TrimPrefix(string(kv.Key), prefix))
				if err != nil {
					return fmt.Errorf("found an unexpected key that the witness did not write: %q", kv.Key)
				}
				found = append(found, n)
			}
			slices.Sort(found)
			entry.Found = found
			return nil
		})
		if err != nil || found != nil || w.acked == 0 {
			return err
		}
		if ctx.Err() != nil {
			return fmt.Errorf("read back all keys: no etcd member responded within %s", findTimeout)
		}
	}
}

func (w *Witness) log(entry Entry) error {
	line, err := json.Marshal(entry)
	if err == nil {
		_, err = w.Log.Write(append(line, '\n'))
	}
	if err != nil {
		return fmt.Errorf("write the witness's log: %w", err)
	}
	return nil
}

func (w *Witness) close() error {
	var failures []error
	for _, member := range w.members {
		failures = append(failures, member.Close())
	}
	return errors.Join(failures...)
}

// key zero-pads n, so that keys sort numerically.
func key(n int) string { return fmt.Sprintf("%s%09d", prefix, n) }
