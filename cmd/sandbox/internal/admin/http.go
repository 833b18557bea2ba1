package admin

import (
	"bytes"
	"context"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Simulator is the backend of the admin API.
type Simulator interface {
	// State returns the current simulated state.
	State() State
	// PatchSettings applies the patch and returns the new settings.
	PatchSettings(SettingsPatch) (Settings, error)
}

// ListenHost is the IP on which the simulator opens all its ports.
const ListenHost = "127.0.0.1"

// ListenAddress returns the simulator's host:port for the given port.
func ListenAddress(port int) string { return net.JoinHostPort(ListenHost, strconv.Itoa(port)) }

// NewHandler returns the admin API's handler, which requires the bearer token.
func NewHandler(simulator Simulator, token string) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+stateURLPath, func(w http.ResponseWriter, _ *http.Request) { writeJSONResponse(w, simulator.State()) })
	mux.HandleFunc("PATCH "+settingsURLPath, func(w http.ResponseWriter, r *http.Request) {
		var change SettingsPatch
		decoder := json.NewDecoder(r.Body)
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(&change); err != nil {
			http.Error(w, "decode the settings: "+err.Error(), http.StatusBadRequest)
			return
		}
		settings, err := simulator.PatchSettings(change)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		writeJSONResponse(w, settings)
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		presented := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		if subtle.ConstantTimeCompare([]byte(presented), []byte(token)) != 1 {
			http.Error(w, "the sandbox admin token is missing or invalid", http.StatusUnauthorized)
			return
		}
		mux.ServeHTTP(w, r)
	})
}

// writeJSONResponse ignores write errors, which mean that the client has disconnected.
func writeJSONResponse(w http.ResponseWriter, document any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(document)
}

// Client is a client of the admin API.
type Client struct {
	Port  int
	Token string
}

// requestTimeout is short because the simulator responds from memory.
const requestTimeout = 5 * time.Second

// StatusError is returned when the simulator rejects a request.
type StatusError struct {
	Status  int // HTTP status code
	Message string
}

// Error includes the simulator's message.
func (e StatusError) Error() string { return "the simulator rejected the request: " + e.Message }

// State returns the current simulated state.
func (c Client) State(ctx context.Context) (State, error) {
	var state State
	return state, c.doRequest(ctx, http.MethodGet, stateURLPath, nil, &state)
}

// PatchSettings applies the patch and returns the new settings.
func (c Client) PatchSettings(ctx context.Context, change SettingsPatch) (Settings, error) {
	body, err := json.Marshal(change)
	if err != nil {
		return Settings{}, fmt.Errorf("encode the settings: %w", err)
	}
	var settings Settings
	return settings, c.doRequest(ctx, http.MethodPatch, settingsURLPath, body, &settings)
}

func (c Client) doRequest(ctx context.Context, method, path string, body []byte, into any) (err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, "http://"+ListenAddress(c.Port)+path, bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("create a request to the simulator: %w", err)
	}
	request.Header.Set("Authorization", "Bearer "+c.Token)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return fmt.Errorf("connect to the simulator: %w; run `sandbox up` to restart it", err)
	}
	defer func() { err = errors.Join(err, response.Body.Close()) }()
	data, err := io.ReadAll(response.Body)
	if err != nil {
		return fmt.Errorf("query the simulator: %w", err)
	}
	if response.StatusCode != http.StatusOK {
		return StatusError{response.StatusCode, strings.TrimSpace(string(data))}
	}
	if err := json.Unmarshal(data, into); err != nil {
		return fmt.Errorf("read the simulator's response: %w", err)
	}
	return nil
}
