package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"time"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const notifySecret = "notify"

// listed matches the controller's list requests.
var listed = regexp.MustCompile(`(?m)^apiserver_flowcontrol_dispatched_requests_total\{.*flow_schema="fleet-lists".*\} (\S+)$`)

// turnNotificationsOn serves a receiver, and restarts the controller with its address. The channel gets the body of each message.
func (f *fleet) turnNotificationsOn(ctx context.Context) (<-chan string, error) {
	listener, err := net.Listen("tcp", net.JoinHostPort(f.address, "0"))
	if err != nil {
		return nil, err
	}
	messages := make(chan string, 1000)
	go http.Serve(listener, http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		select {
		case messages <- string(must(io.ReadAll(request.Body))):
		default:
		}
	}))
	secret := &core.Secret{
		ObjectMeta: meta.ObjectMeta{Name: notifySecret},
		StringData: map[string]string{"url": "http://" + listener.Addr().String()},
	}
	if _, err := f.client.CoreV1().Secrets(installation).Create(ctx, secret, meta.CreateOptions{}); err != nil {
		return nil, err
	}
	return messages, restartController(ctx)
}

func (f *fleet) turnNotificationsOff(ctx context.Context) error {
	if err := show(ctx, "kubectl", "-n", installation, "delete", "--ignore-not-found", "secret/"+notifySecret); err != nil {
		return err
	}
	if err := restartController(ctx); err != nil {
		return err
	}
	return show(ctx, "kubectl", "-n", installation, "delete", "--ignore-not-found", "lease/guardian-notifications")
}

// restartController lets the controller see at once whether the Secret exists.
func restartController(ctx context.Context) error {
	if err := show(ctx, "kubectl", "-n", installation, "rollout", "restart", "deployment", account); err != nil {
		return err
	}
	return show(ctx, "kubectl", "-n", installation, "rollout", "status", "deployment", account, "--timeout=5m")
}

// measureNotifications counts the lists while nothing happens, and then reports kills for lack of memory, one after the other.
func (f *fleet) measureNotifications(ctx context.Context, controller process, messages <-chan string) error {
	before, err := f.apiServerCount(ctx, listed)
	if err != nil {
		return err
	}
	if err := f.measureIdle(ctx, controller); err != nil {
		return err
	}
	after, err := f.apiServerCount(ctx, listed)
	if err != nil {
		return err
	}
	var took []time.Duration
	for set := range f.notify {
		one, err := f.kill(ctx, set, messages)
		if err != nil {
			return err
		}
		took = append(took, one)
	}
	f.say("fleet/notify sets=%d earlier_lists=%.0f idle_lists=%.0f kills=%d to_message %s", f.sets, before, after-before, len(took), spread(took))
	return nil
}

// kill reports that the first pod of a StatefulSet was killed, and returns how long it took until the receiver had the problem.
func (f *fleet) kill(ctx context.Context, set int, messages <-chan string) (time.Duration, error) {
	namespace, pod := f.pod(set * f.replicas)
	_, name := f.set(set)
	began := time.Now()
	if err := f.patchEnd(ctx, namespace, pod, 1, "OOMKilled"); err != nil {
		return 0, err
	}
	for {
		select {
		case message := <-messages:
			if strings.Contains(message, namespace+"/"+name+"/killed-for-memory") {
				return time.Since(began), nil
			}
		case <-time.After(6 * time.Minute):
			return 0, fmt.Errorf("nothing was posted about %s/%s", namespace, name)
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}
