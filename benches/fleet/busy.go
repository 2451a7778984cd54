package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"time"

	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// slowAPI is a TCP proxy that delays the answers of the API server. A connection that loses an answer while the server is away stays silent.
type slowAPI struct {
	server string
	delay  time.Duration
	isAway atomic.Bool
}

func (a *slowAPI) serve(listener net.Listener) {
	for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
		go a.relay(client)
	}
}

func (a *slowAPI) relay(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", a.server)
	if err != nil {
		return
	}
	type part struct {
		due   time.Time
		bytes []byte
	}
	parts := make(chan part, 256)
	go func() {
		defer server.Close()
		a.forward(client, func(bytes []byte) { server.Write(bytes) })
	}()
	go func() {
		defer close(parts)
		a.forward(server, func(bytes []byte) { parts <- part{time.Now().Add(a.delay), bytes} })
	}()
	for next := range parts {
		time.Sleep(time.Until(next.due))
		client.Write(next.bytes)
	}
}

func (a *slowAPI) forward(from net.Conn, send func([]byte)) {
	buffer := make([]byte, 32<<10)
	for length, err := from.Read(buffer); err == nil && !a.isAway.Load(); length, err = from.Read(buffer) {
		send(append([]byte(nil), buffer[:length]...))
	}
	io.Copy(io.Discard, from)
}

// throttle gives the guardian's pods this environment, and either their request as their CPU limit, or none.
func (f *fleet) throttle(ctx context.Context, env string, isLimited bool) error {
	deployments := f.client.AppsV1().Deployments(installation)
	all, err := deployments.List(ctx, meta.ListOptions{})
	if err != nil {
		return err
	}
	for _, deployment := range all.Items {
		container := deployment.Spec.Template.Spec.Containers[0]
		limit := "null"
		if isLimited {
			limit = fmt.Sprintf("%q", container.Resources.Requests.Cpu())
		}
		patch := fmt.Appendf(nil, `{"spec": {"template": {"spec": {"containers": [{"name": %q, "env": %s, "resources": {"limits": {"cpu": %s}}}]}}}}`,
			container.Name, env, limit)
		if _, err := deployments.Patch(ctx, deployment.Name, types.StrategicMergePatchType, patch, meta.PatchOptions{}); err != nil {
			return err
		}
	}
	return show(ctx, "kubectl", "-n", installation, "rollout", "status", "deployment", "--timeout=5m")
}

func show(ctx context.Context, program string, arguments ...string) error {
	command := exec.CommandContext(ctx, program, arguments...)
	command.Stdout, command.Stderr = os.Stdout, os.Stderr
	return command.Run()
}

// measureBusy has a real primary hang beside the fleet, and then takes the API server away from the guardian.
func (f *fleet) measureBusy(ctx context.Context) error {
	listener, err := net.Listen("tcp", net.JoinHostPort(f.address, "0"))
	if err != nil {
		return err
	}
	api := &slowAPI{server: strings.TrimPrefix(f.config.Host, "https://"), delay: f.apiDelay}
	go api.serve(listener)
	const env = `[{"name": "KUBERNETES_SERVICE_HOST", %[1]q: "%[2]v"}, {"name": "KUBERNETES_SERVICE_PORT", %[1]q: "%[3]v"}]`
	defer f.throttle(context.WithoutCancel(ctx), fmt.Sprintf(env, "$patch", "delete", "delete"), false)
	if err := f.throttle(ctx, fmt.Sprintf(env, "value", f.address, listener.Addr().(*net.TCPAddr).Port), true); err != nil {
		return err
	}
	drillError := show(ctx, f.guardian, "drill", "-f", "examples/redis-failover", "--incident", "hang:primary", "--timeout", "5m")
	api.isAway.Store(true)
	f.say("the API server is away for %s", f.apiAway)
	select {
	case <-ctx.Done():
	case <-time.After(f.apiAway):
	}
	api.isAway.Store(false)
	back := time.Now()
	err = f.until(ctx, "a controller has the Lease and has listed everything", func() (bool, string, error) {
		leaders, err := f.counted(ctx, "guardian_leader 1")
		return len(leaders) == 1, "nobody leads", err
	})
	if err != nil {
		return err
	}
	f.say("fleet/busy sets=%d api_delay=%s leads_after=%.1fs", f.sets, f.apiDelay, time.Since(back).Seconds())
	if err := show(ctx, "kubectl", "-n", installation, "get", "pods"); err != nil {
		return err
	}
	return drillError
}
