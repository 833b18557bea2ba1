package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/gorilla/websocket"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	protocols "k8s.io/apimachinery/pkg/util/remotecommand"
	"k8s.io/client-go/rest"
	kubewebsocket "k8s.io/client-go/transport/websocket"
	utilexec "k8s.io/client-go/util/exec"
)

// These are client-go's values. The pings keep load balancers from closing an idle connection.
const (
	execPingInterval = 5 * time.Second
	execPongTimeout  = 61 * time.Second
)

// streamOutput runs a command without input over version 4 of the WebSocket protocol. client-go's executor would not reveal whether the
// status has arrived.
func streamOutput(ctx context.Context, config *rest.Config, location *url.URL, s Streams) error {
	transport, holder, err := kubewebsocket.RoundTripperFor(config)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, location.String(), nil)
	if err != nil {
		return err
	}
	conn, err := kubewebsocket.Negotiate(transport, holder, request, protocols.StreamProtocolV4Name)
	if err != nil {
		return err
	}
	running, cancel := context.WithCancel(ctx)
	defer cancel()
	go pingUntilDone(running, conn)
	extendDeadline := func(string) error { return conn.SetReadDeadline(time.Now().Add(execPongTimeout)) }
	conn.SetPongHandler(extendDeadline)
	for {
		_ = extendDeadline("") // the read reports a closed connection
		_, message, err := conn.ReadMessage()
		switch {
		case err != nil || len(message) < 2:
		case message[0] == protocols.StreamStdOut:
			_, err = s.Out.Write(message[1:])
		case message[0] == protocols.StreamStdErr:
			_, err = s.Err.Write(message[1:])
		case message[0] == protocols.StreamErr:
			return decodeExecStatus(message[1:])
		}
		if err != nil {
			return withoutStatus(ctx, err)
		}
	}
}

// pingUntilDone then closes the connection.
func pingUntilDone(ctx context.Context, conn *websocket.Conn) {
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(execPingInterval):
			_ = conn.WriteControl(websocket.PingMessage, nil, time.Now().Add(execPongTimeout)) // the read then times out
		}
	}
}

// decodeExecStatus returns the same errors as client-go's executors.
func decodeExecStatus(message []byte) error {
	var status metav1.Status
	if err := json.Unmarshal(message, &status); err != nil {
		return fmt.Errorf("%w (%w)", errNoStatus, err)
	}
	if status.Status == metav1.StatusSuccess {
		return nil
	}
	if status.Reason == protocols.NonZeroExitCodeReason && status.Details != nil {
		for _, cause := range status.Details.Causes {
			if code, err := strconv.Atoi(cause.Message); err == nil && cause.Type == protocols.ExitCodeCauseType {
				return utilexec.CodeExitError{Err: errors.New(status.Message), Code: code}
			}
		}
	}
	return errors.New(status.Message)
}
