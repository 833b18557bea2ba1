package helperpod

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/cmd/internal/podtools"
	"quorate.dev/quorate/cmd/internal/snapshotfile"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/internal/timers"
	"quorate.dev/quorate/regions/kube"
)

// stallTimeout is how long a transfer may make no progress. Its total duration is not limited.
const stallTimeout = 2 * time.Minute

// ErrMismatch means that the bytes that arrived are not the expected ones.
var ErrMismatch = errors.New("the transferred file differs from the original")

// File identifies the content of a file.
type File struct {
	Size   int64
	Digest string // sha256:<hex>
}

func (f File) String() string {
	return fmt.Sprintf("%d bytes with digest %s", f.Size, texts.SafeValue(f.Digest))
}

func parseFile(output string) (File, error) {
	var f File
	if _, err := fmt.Sscanf(output, "%d %s", &f.Size, &f.Digest); err != nil {
		return f, fmt.Errorf("cannot parse the file digest %q: %w", texts.SafeValue(output), err)
	}
	return f, nil
}

// Stat returns the size and digest of a file in the pod.
func (p *Pod) Stat(ctx context.Context, path string) (File, error) {
	output, err := p.Tool(ctx, "digest", path)
	if err != nil {
		return File{}, err
	}
	return parseFile(output)
}

// maxRetryDelay ends the retries of a transfer that makes no progress. The delay doubles from one second, so they span about a minute.
const maxRetryDelay = 32 * time.Second

// resume repeats an attempt whose connection has failed. An attempt returns how many bytes of the file are known to have arrived.
func (p *Pod) resume(ctx context.Context, attempt func() (int64, error)) error {
	var reached int64
	for delay := time.Second; ; delay *= 2 {
		position, err := attempt()
		if position > reached {
			reached, delay = position, time.Second
		}
		if !errors.As(err, new(interruption)) || errors.As(err, new(sourceError)) || kube.IsDenied(err) || delay > maxRetryDelay {
			return err
		}
		if live, listErr := p.find(ctx); listErr == nil {
			if err := p.failure(live); err != nil {
				return err
			}
		}
		if !timers.Sleep(ctx, delay) {
			return err
		}
	}
}

// sourceError means that an upload cannot read its input.
type sourceError struct{ error }

func (e sourceError) Unwrap() error { return e.error }

func (p *Pod) fileSize(ctx context.Context, path string) (int64, error) {
	output, err := p.runTool(ctx, stallTimeout, "the transfer", []string{"size", path})
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(output, 10, 64)
}

// UploadFile streams a local snapshot to a file in the pod, and verifies the digest that the pod computed. It resumes after a broken
// connection. A file with another digest is deleted.
func (p *Pod) UploadFile(ctx context.Context, path string, from snapshotfile.File) error {
	err := p.uploadThroughPipe(ctx, path, File(from.Info), from.CopyTo)
	if errors.Is(err, ErrMismatch) {
		return fmt.Errorf("%w. Make sure that nothing modifies %s, then re-run the command", err, from.Path)
	}
	return err
}

// uploadSource returns a file's content from an offset. The context ends with the attempt.
type uploadSource func(ctx context.Context, offset int64) io.Reader

func (p *Pod) upload(ctx context.Context, path string, want File, open uploadSource) error {
	if _, err := p.Tool(ctx, "remove", path); err != nil {
		return err
	}
	var got File
	err := p.resume(ctx, func() (int64, error) {
		offset, err := p.uploadRest(ctx, path, want.Size, open)
		if err == nil {
			got, err = p.Stat(ctx, path)
		}
		return offset, err
	})
	if err == nil && got != want {
		_, err = p.Tool(ctx, "remove", path)
		return errors.Join(fmt.Errorf("%w: %s received %s instead of %s", ErrMismatch, p, got, want), err)
	}
	return err
}

// uploadRest sends the bytes that the pod lacks, and returns their offset.
func (p *Pod) uploadRest(ctx context.Context, path string, size int64, open uploadSource) (int64, error) {
	offset, err := p.fileSize(ctx, path)
	if err != nil {
		return 0, err
	}
	args := []string{"receive-at", path, fmt.Sprint(offset), fmt.Sprint(size - offset)}
	ctx, t := startTransfer(ctx)
	defer t.stop()
	_, err = p.exec(ctx, "the upload", args, transferReader{t, io.LimitReader(open(ctx, offset), size-offset)}, &outputBuffer{})
	if cause := context.Cause(ctx); err != nil && errors.As(cause, new(sourceError)) {
		return offset, cause
	}
	failed, ran := errors.AsType[*CommandError](err)
	if ran && (ctx.Err() != nil || strings.HasPrefix(failed.Output, podtools.StreamEnded)) {
		err = p.interruptedError("the upload", cmp.Or(context.Cause(ctx), errEndedEarly))
	}
	return offset, err
}

// Download streams a file that Stat described from the pod, and verifies its digest. It resumes after a broken connection, and does not
// write after it has returned.
func (p *Pod) Download(ctx context.Context, path string, to io.Writer, want File) error {
	hash := sha256.New()
	if err := p.download(ctx, path, io.MultiWriter(hash, to), 0, want.Size); err != nil {
		return err
	}
	if got := fmt.Sprintf("sha256:%x", hash.Sum(nil)); got != want.Digest {
		return fmt.Errorf("%w: received digest %s from %s instead of %s. Re-run the command", ErrMismatch, got, p, want)
	}
	return nil
}

func (p *Pod) download(ctx context.Context, path string, to io.Writer, offset, size int64) error {
	return p.resume(ctx, func() (_ int64, err error) {
		if offset < size {
			offset, err = p.downloadRest(ctx, path, to, offset, size)
		}
		return offset, err
	})
}

// downloadRest writes the bytes from an offset, and returns the offset that it has reached.
func (p *Pod) downloadRest(ctx context.Context, path string, to io.Writer, offset, size int64) (int64, error) {
	ctx, t := startTransfer(ctx)
	defer t.stop()
	received, acknowledge := context.WithCancel(ctx)
	defer acknowledge()
	var stderr outputBuffer
	writer := &transferWriter{transfer: t, to: to, missing: size - offset, onComplete: acknowledge}
	acknowledgement := io.MultiReader(blockingReader(received.Done()), strings.NewReader("\n"))
	code, err := p.stream(ctx, []string{"send", path, fmt.Sprint(offset)}, kube.Streams{In: acknowledgement, Out: writer, Err: &stderr})
	missing, writeErr := writer.close()
	switch offset = size - missing; {
	case writeErr != nil || missing <= 0:
		return offset, writeErr
	case err == nil && code == 1:
		return offset, &CommandError{ExitCode: code, Output: stderr.String(), command: "the download", pod: p.String()}
	}
	return offset, p.interruptedError(fmt.Sprintf("the download (%d of %d bytes)", offset, size),
		cmp.Or(context.Cause(ctx), err, errEndedEarly))
}

// blockingReader is empty, and ends when the channel is closed.
type blockingReader <-chan struct{}

func (r blockingReader) Read([]byte) (int, error) {
	<-r
	return 0, io.EOF
}

// CopyFrom streams a file from another pod, which may be in another cluster, through this process. Both connections resume.
func (p *Pod) CopyFrom(ctx context.Context, path string, from *Pod, fromPath string) error {
	want, err := from.Stat(ctx, fromPath)
	if err != nil {
		return err
	}
	return p.uploadThroughPipe(ctx, path, want, func(ctx context.Context, to io.Writer, offset int64) error {
		return from.download(ctx, fromPath, to, offset, want.Size)
	})
}

// uploadThroughPipe uploads what produce writes from the given offset.
func (p *Pod) uploadThroughPipe(ctx context.Context, path string, want File, produce func(context.Context, io.Writer, int64) error) error {
	var producers sync.WaitGroup
	defer producers.Wait()
	return p.upload(ctx, path, want, func(ctx context.Context, offset int64) io.Reader {
		reader, writer := io.Pipe()
		context.AfterFunc(ctx, func() { _ = reader.Close() }) // a blocked write to the pipe does not notice the context
		producers.Go(func() { writer.CloseWithError(produce(ctx, writer, offset)) })
		return reader
	})
}

// transfer cancels its context when no bytes have moved for stallTimeout.
type transfer struct {
	cancel   context.CancelCauseFunc
	watchdog *time.Timer
}

func startTransfer(ctx context.Context) (context.Context, transfer) {
	ctx, cancel := context.WithCancelCause(ctx)
	return ctx, transfer{cancel, time.AfterFunc(stallTimeout, func() { cancel(errStalled) })}
}

var errStalled = fmt.Errorf("no data was transferred for %s", stallTimeout)

func (t transfer) stop() {
	t.watchdog.Stop()
	t.cancel(nil)
}

// transferReader reports its errors through the context, because the exec client only logs them.
type transferReader struct {
	transfer
	from io.Reader
}

func (r transferReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	r.watchdog.Reset(stallTimeout)
	if err != nil && !errors.Is(err, io.EOF) {
		r.cancel(sourceError{err})
	}
	return n, err
}

// transferWriter counts what it writes. The exec client only logs write errors, and may write after it has returned.
type transferWriter struct {
	transfer
	mutex      sync.Mutex
	to         io.Writer
	missing    int64 // the number of bytes still to write
	onComplete func()
	err        error
	closed     bool
}

func (w *transferWriter) Write(p []byte) (int, error) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if w.closed || w.err != nil {
		return len(p), nil
	}
	w.watchdog.Stop() // a slow consumer is not a stalled connection
	if _, w.err = w.to.Write(p); w.err != nil {
		w.cancel(w.err)
	}
	w.watchdog.Reset(stallTimeout)
	if w.missing -= int64(len(p)); w.missing <= 0 {
		w.onComplete()
	}
	return len(p), nil
}

func (w *transferWriter) close() (missing int64, err error) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.closed = true
	return w.missing, w.err
}
