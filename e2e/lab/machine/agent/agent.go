// SPDX-License-Identifier: Apache-2.0

// Package agent implements the machine agent's HTTP API and its client. The infrastructure provider uses it to manage
// machines on the host, and tests use it to inject faults. The only access control is the file mode of the Unix socket.
//
//	PUT    /machines/<name>           create and boot a machine unless it exists; body: machine.Spec
//	GET    /machines/<name>           get the state of a machine
//	DELETE /machines/<name>           destroy a machine
//	POST   /machines/<name>/<action>  start, stop or power-cut
//	POST   /machines/<name>/signal    signal processes and return their count; body: machine.Signal
//	GET    /machines                  list machines
//	PUT    /balancers/<name>          create or update a load balancer; body: balancer.Spec
//	DELETE /balancers/<name>          remove a load balancer
//	GET    /balancers                 list load balancers
//	PUT    /faults                    inject download faults; body: download.Faults
package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/k0smotron/k0smotron/e2e/lab/balancer"
	"github.com/k0smotron/k0smotron/e2e/lab/download"
	"github.com/k0smotron/k0smotron/e2e/lab/machine"
)

// Machines manages machines. It is implemented by machine.Host.
type Machines interface {
	Ensure(ctx context.Context, spec machine.Spec) (machine.State, error)
	Get(name string) (machine.State, error)
	List() ([]machine.State, error)
	Destroy(ctx context.Context, name string) error
	Actions
}

// Actions are the operations on an existing machine.
type Actions interface {
	Start(ctx context.Context, name string) error
	Stop(ctx context.Context, name string) error
	PowerCut(ctx context.Context, name string) error
	Signal(name string, signal machine.Signal) (int, error)
}

// Balancers manages load balancers. It is implemented by balancer.Manager.
type Balancers interface {
	Ensure(ctx context.Context, spec balancer.Spec) (balancer.State, error)
	List() ([]balancer.State, error)
	Remove(name string) error
}

// FaultSetter injects download faults. It is implemented by download.Server.
type FaultSetter interface {
	SetFaults(faults download.Faults)
}

// Services are the implementations behind the API.
type Services struct {
	Machines  Machines
	Balancers Balancers
	Downloads FaultSetter
}

// NewHandler returns the HTTP handler for the API.
func NewHandler(services Services) http.Handler {
	mux := http.NewServeMux()
	handleMachines(mux, services.Machines)
	handleActions(mux, services.Machines)
	handleBalancers(mux, services.Balancers)
	mux.HandleFunc("PUT /faults", func(w http.ResponseWriter, r *http.Request) {
		var faults download.Faults
		err := json.NewDecoder(r.Body).Decode(&faults)
		if err == nil {
			services.Downloads.SetFaults(faults)
		}
		respond(w, struct{}{}, err)
	})
	return mux
}

func handleMachines(mux *http.ServeMux, machines Machines) {
	mux.HandleFunc("PUT /machines/{name}", func(w http.ResponseWriter, r *http.Request) {
		var spec machine.Spec
		if err := json.NewDecoder(r.Body).Decode(&spec); err != nil || spec.Name != r.PathValue("name") {
			respond(w, nil, fmt.Errorf("%w: the body must be a machine spec whose name matches the path", machine.ErrInvalid))
			return
		}
		state, err := machines.Ensure(r.Context(), spec)
		respond(w, state, err)
	})
	mux.HandleFunc("GET /machines/{name}", func(w http.ResponseWriter, r *http.Request) {
		state, err := machines.Get(r.PathValue("name"))
		respond(w, state, err)
	})
	mux.HandleFunc("GET /machines", func(w http.ResponseWriter, _ *http.Request) {
		states, err := machines.List()
		respond(w, states, err)
	})
	mux.HandleFunc("DELETE /machines/{name}", func(w http.ResponseWriter, r *http.Request) {
		respond(w, struct{}{}, machines.Destroy(r.Context(), r.PathValue("name")))
	})
}

func handleActions(mux *http.ServeMux, machines Actions) {
	mux.HandleFunc("POST /machines/{name}/{action}", func(w http.ResponseWriter, r *http.Request) {
		respond(w, struct{}{}, runAction(r.Context(), machines, r.PathValue("name"), r.PathValue("action")))
	})
	mux.HandleFunc("POST /machines/{name}/signal", func(w http.ResponseWriter, r *http.Request) {
		var signal machine.Signal
		if err := json.NewDecoder(r.Body).Decode(&signal); err != nil {
			respond(w, nil, fmt.Errorf("%w: the body is not a signal", machine.ErrInvalid))
			return
		}
		count, err := machines.Signal(r.PathValue("name"), signal)
		respond(w, count, err)
	})
}

func handleBalancers(mux *http.ServeMux, balancers Balancers) {
	mux.HandleFunc("PUT /balancers/{name}", func(w http.ResponseWriter, r *http.Request) {
		var spec balancer.Spec
		if err := json.NewDecoder(r.Body).Decode(&spec); err != nil || spec.Name != r.PathValue("name") {
			respond(
				w,
				nil,
				fmt.Errorf("%w: the body must be a load balancer spec whose name matches the path", machine.ErrInvalid),
			)
			return
		}
		state, err := balancers.Ensure(r.Context(), spec)
		respond(w, state, err)
	})
	mux.HandleFunc("GET /balancers", func(w http.ResponseWriter, _ *http.Request) {
		states, err := balancers.List()
		respond(w, states, err)
	})
	mux.HandleFunc("DELETE /balancers/{name}", func(w http.ResponseWriter, r *http.Request) {
		respond(w, struct{}{}, balancers.Remove(r.PathValue("name")))
	})
}

// The actions of POST /machines/<name>/<action>.
const (
	actionStart    = "start"
	actionStop     = "stop"
	actionPowerCut = "power-cut"
)

func runAction(ctx context.Context, machines Actions, name, action string) error {
	switch action {
	case actionStart:
		return machines.Start(ctx, name)
	case actionStop:
		return machines.Stop(ctx, name)
	case actionPowerCut:
		return machines.PowerCut(ctx, name)
	default:
		return fmt.Errorf("%w: unknown action %q", machine.ErrInvalid, action)
	}
}

// errorResponse is the response body of a failed request.
type errorResponse struct {
	Error string `json:"error"`
}

// errorsByStatus maps HTTP status codes to the sentinel errors that clients can check for.
var errorsByStatus = map[int]error{
	http.StatusNotFound:            machine.ErrNotFound,
	http.StatusConflict:            machine.ErrNameInUse,
	http.StatusBadRequest:          machine.ErrInvalid,
	http.StatusInsufficientStorage: machine.ErrPoolExhausted,
}

func respond(w http.ResponseWriter, body any, err error) {
	status := http.StatusOK
	if err != nil {
		status, body = statusOf(err), errorResponse{Error: err.Error()}
	}
	w.Header().Set("Content-Type", "application/json")
	content, err := json.Marshal(body)
	if err != nil {
		status, content = http.StatusInternalServerError, nil
	}
	w.WriteHeader(status)
	// A write error means that the client has disconnected.
	_, _ = w.Write(content)
}

func statusOf(err error) int {
	for status, known := range errorsByStatus {
		if errors.Is(err, known) {
			return status
		}
	}
	return http.StatusInternalServerError
}

// Listen opens the agent's socket with mode 0600, replacing any stale socket.
func Listen(ctx context.Context, socket string) (net.Listener, error) {
	if err := os.Remove(socket); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("removing the stale agent socket: %w", err)
	}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "unix", socket)
	if err != nil {
		return nil, fmt.Errorf("opening the agent's socket: %w", err)
	}
	if err := os.Chmod(socket, 0o600); err != nil {
		return nil, errors.Join(fmt.Errorf("setting the mode of the agent socket: %w", err), listener.Close())
	}
	return listener, nil
}

// Serve serves HTTP requests until ctx is canceled.
func Serve(ctx context.Context, listener net.Listener, handler http.Handler) error {
	server := &http.Server{Handler: handler, ReadHeaderTimeout: 10 * time.Second}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serving: %w", err)
	}
	return nil
}
