package writecheck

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
	etcdKeyPrefix = "/quorate/witness/"
	// requestTimeout limits one request to one member, after which the next member is used.
	requestTimeout    = time.Second
	writesPerReadBack = 5
	// readAllTimeout limits the final read of all keys, including retries.
	readAllTimeout = 30 * time.Second
)

// Checker writes to and reads from an etcd cluster. It uses one member until a request fails, then switches to the next.
type Checker struct {
	Endpoints     []string // URLs with DNS names, such as http://etcd-0.eu1.etcd.example.com:2379
	WriteInterval time.Duration
	Log           io.Writer // receives one LogEntry per line
	Now           func() time.Time
	// CertDir contains ca.crt, client.witness.crt and client.witness.key. If it is empty, TLS is not used.
	CertDir string
	// RoundRobin gives all endpoints to one etcd client, which skips a member that it is not connected to. Otherwise a request to a
	// stopped member waits for requestTimeout.
	RoundRobin bool

	clients       []*clientv3.Client
	currentClient int
	sequence      int
	lastAcked     int // 0 before the first acknowledged write
}

// Run writes until ctx is done, then reads all keys back. It returns an error only if the check itself cannot run; database errors are
// recorded in the log.
func (c *Checker) Run(ctx context.Context) (err error) {
	if len(c.Endpoints) == 0 {
		return errors.New("no etcd endpoints specified: use --endpoints")
	}
	defer func() { err = errors.Join(err, c.closeClients()) }()
	tlsConfig, err := c.loadTLSConfig()
	if err != nil {
		return err
	}
	if c.RoundRobin {
		c.Endpoints = []string{strings.Join(c.Endpoints, ",")}
	}
	for _, endpoint := range c.Endpoints {
		client, err := clientv3.New(clientv3.Config{
			Endpoints: strings.Split(endpoint, ","), DialTimeout: requestTimeout, Logger: zap.NewNop(), TLS: tlsConfig,
		})
		if err != nil {
			return fmt.Errorf("create an etcd client for %s: %w", endpoint, err)
		}
		c.clients = append(c.clients, client)
	}
	tick := time.NewTicker(c.WriteInterval)
	defer tick.Stop()
	for ctx.Err() == nil {
		if err := c.writeNextAndReadBack(ctx); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
	return c.readAllKeys(context.WithoutCancel(ctx))
}

// loadTLSConfig returns the mutual TLS configuration, or nil if CertDir is empty.
func (c *Checker) loadTLSConfig() (*tls.Config, error) {
	if c.CertDir == "" {
		return nil, nil
	}
	file := filepath.Join(c.CertDir, "client.witness")
	pair, err := tls.LoadX509KeyPair(file+".crt", file+".key")
	if err != nil {
		return nil, fmt.Errorf("read the witness's client certificate: %w", err)
	}
	caPEM, err := os.ReadFile(filepath.Join(c.CertDir, "ca.crt"))
	if err != nil {
		return nil, fmt.Errorf("read the CA certificate: %w", err)
	}
	caPool := x509.NewCertPool()
	caPool.AppendCertsFromPEM(caPEM)
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: caPool, MinVersion: tls.VersionTLS12}, nil
}

// writeNextAndReadBack writes the next sequence number, and periodically reads back the last acknowledged one.
func (c *Checker) writeNextAndReadBack(ctx context.Context) error {
	c.sequence++
	n := c.sequence
	err := c.runAndLogOperation(ctx, OpWrite, n, func(ctx context.Context, member *clientv3.Client, _ *LogEntry) error {
		_, err := member.Put(ctx, keyForSequence(n), strconv.Itoa(n))
		return err
	})
	if err != nil || n%writesPerReadBack != 0 || c.lastAcked == 0 {
		return err
	}
	return c.runAndLogOperation(ctx, OpRead, c.lastAcked, func(ctx context.Context, member *clientv3.Client, entry *LogEntry) error {
		got, err := member.Get(ctx, keyForSequence(entry.Sequence))
		if err == nil {
			entry.Missing = got.Count == 0
		}
		return err
	})
}

// runAndLogOperation runs one operation on the current member and logs it. After a failure, it switches to the next member. It returns an
// error only if the log cannot be written.
func (c *Checker) runAndLogOperation(ctx context.Context, op string, n int, do func(context.Context, *clientv3.Client,
	*LogEntry) error,
) error {
	entry := LogEntry{Op: op, Sequence: n, Endpoint: c.Endpoints[c.currentClient]}
	started := c.Now()
	bounded, cancel := context.WithTimeout(ctx, requestTimeout)
	err := do(bounded, c.clients[c.currentClient], &entry)
	cancel()
	if err != nil && ctx.Err() != nil {
		return nil // Cancelled by the caller, so not a database failure.
	}
	entry.At = c.Now()
	entry.DurationMillis = float64(entry.At.Sub(started).Microseconds()) / 1000
	switch {
	case err != nil:
		entry.Error = err.Error()
		c.currentClient = (c.currentClient + 1) % len(c.clients)
	case op == OpWrite:
		c.lastAcked = n
	}
	return c.appendLogEntry(entry)
}

// readAllKeys reads all keys from the first member that responds.
func (c *Checker) readAllKeys(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readAllTimeout)
	defer cancel()
	for {
		var found []int
		err := c.runAndLogOperation(ctx, OpReadAll, 0, func(ctx context.Context, member *clientv3.Client, entry *LogEntry) error {
			got, err := member.Get(ctx, etcdKeyPrefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
			if err != nil {
				return err
			}
			for _, kv := range got.Kvs {
				n, err := strconv.Atoi(strings.TrimPrefix(string(kv.Key), etcdKeyPrefix))
				if err != nil {
					return fmt.Errorf("found an unexpected key that the witness did not write: %q", kv.Key)
				}
				found = append(found, n)
			}
			slices.Sort(found)
			entry.Found = found
			return nil
		})
		if err != nil || found != nil || c.lastAcked == 0 {
			return err
		}
		if ctx.Err() != nil {
			return fmt.Errorf("read back all keys: no etcd member responded within %s", readAllTimeout)
		}
	}
}

func (c *Checker) appendLogEntry(entry LogEntry) error {
	line, err := json.Marshal(entry)
	if err == nil {
		_, err = c.Log.Write(append(line, '\n'))
	}
	if err != nil {
		return fmt.Errorf("write the witness's log: %w", err)
	}
	return nil
}

func (c *Checker) closeClients() error {
	var failures []error
	for _, member := range c.clients {
		failures = append(failures, member.Close())
	}
	return errors.Join(failures...)
}

// keyForSequence zero-pads n, so that keys sort numerically.
func keyForSequence(n int) string { return fmt.Sprintf("%s%09d", etcdKeyPrefix, n) }
