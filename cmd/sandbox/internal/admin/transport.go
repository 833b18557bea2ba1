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

// Player is the backend of the admin API.
type Player interface {
	// State returns the current simulated state.
	State() State
	// Change applies the patch and returns the new settings.
	Change(Change) (Settings, error)
}

// Host is the IP on which the simulator opens all its ports.
const Host = "127.0.0.1"

// Address returns the simulator's host:port for the given port.
func Address(port int) string { return net.JoinHostPort(Host, strconv.Itoa(port)) }

// NewHandler returns the admin API's handler, which requires the bearer token.
func NewHandler(player Player, token string) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+pathState, func(w http.ResponseWriter, _ *http.Request) { answer(w, player.State()) })
	mux.HandleFunc("PATCH "+pathSettings, func(w http.ResponseWriter, r *http.Request) {
		var change Change
		decoder := json.NewDecoder(r.Body)
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(&change); err != nil {
			http.Error(w, "decode the settings: "+err.Error(), http.StatusBadRequest)
			return
		}
		settings, err := player.Change(change)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		answer(w, settings)
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		shown := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		if subtle.ConstantTimeCompare([]byte(shown), []byte(token)) != 1 {
			http.Error(w, "the sandbox admin token is missing or invalid", http.StatusUnauthorized)
			return
		}
		mux.ServeHTTP(w, r)
	})
}

// answer ignores write errors, which mean that the client has disconnected.
func answer(w http.ResponseWriter, document any) {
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

// Refused is returned when the simulator rejects a request.
type Refused struct {
	Status int // HTTP status code
	Why    string
}

// Error includes the simulator's message.
func (e Refused) Error() string { return "the simulator rejected the request: " + e.Why }

// State returns the current simulated state.
func (c Client) State(ctx context.Context) (State, error) {
	var state State
	return state, c.call(ctx, http.MethodGet, pathState, nil, &state)
}

// Change applies the patch and returns the new settings.
func (c Client) Change(ctx context.Context, change Change) (Settings, error) {
	body, err := json.Marshal(change)
	if err != nil {
		return Settings{}, fmt.Errorf("encode the settings: %w", err)
	}
	var settings Settings
	return settings, c.call(ctx, http.MethodPatch, pathSettings, body, &settings)
}

func (c Client) call(ctx context.Context, method, path string, body []byte, into any) (err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, "http://"+Address(c.Port)+path, bytes.NewReader(body))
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
		return Refused{response.StatusCode, strings.TrimSpace(string(data))}
	}
	if err := json.Unmarshal(data, into); err != nil {
		return fmt.Errorf("read the simulator's response: %w", err)
	}
	return nil
}
