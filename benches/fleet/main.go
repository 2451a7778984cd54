// Command fleet measures the controller with thousands of guarded pods on a real API server with the guardian installed. The nodes and
// their kubelet are hollow: no container runs, and a hook is only answered.
//
// It creates the objects, triggers the events, prints each step with its time, and deletes what it has created. Its results:
//
//   - fleet/idle: nothing happens. Memory now and at most, CPU time as a share of one processor, requests that the API server counts.
//   - fleet/restart: containers of different StatefulSets end one after the other. to_exec is the time from just before their status is written to the
//     exec at the kubelet, seen_to_exec that from when the controller saw it to when it sent the exec.
//   - fleet/storm: containers of all namespaces but one end together. How many hooks ran at the same time, and how many failures are in the ledgers.
//   - fleet/aside: meanwhile, restarts one after the other in the remaining namespace.
//   - fleet/notify, with -notify, after fleet/idle and in place of the others: the list requests while nothing happens, and the time from a kill for
//     lack of memory to its message.
//   - fleet/busy, with -api-delay, in place of the others: the guardian has only the CPU that it requests. A drill of a real Redis, the time until
//     a controller leads after the API server was away, and the restarts of the guardian's pods.
//
// Without -api-delay, exactly one controller may run, on this machine: kubectl -n stateful-guardian scale deployment guardian-controller --replicas 1
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

type options struct {
	guardian    string
	address     string
	port        int
	namespaces  int
	sets        int
	replicas    int
	metrics     int
	idle        time.Duration
	restarts    int
	storm       int
	stormWithin time.Duration
	hook        time.Duration
	apiDelay    time.Duration
	apiAway     time.Duration
	notify      int
}

func main() {
	log.SetFlags(0)
	var o options
	flag.StringVar(&o.guardian, "guardian", "guardian", "the command-line tool, which enables the namespaces")
	flag.StringVar(&o.address, "address", "", "address of this machine at which the API server reaches the hollow kubelet")
	flag.IntVar(&o.port, "port", 10355, "port of the hollow kubelet")
	flag.IntVar(&o.namespaces, "namespaces", 20, "namespaces")
	flag.IntVar(&o.sets, "sets", 1000, "StatefulSets in all")
	flag.IntVar(&o.replicas, "replicas", 10, "pods of each")
	flag.IntVar(&o.metrics, "metrics", 0, "metrics by command of each pod, every 15 s")
	flag.DurationVar(&o.idle, "idle", time.Minute, "how long nothing happens")
	flag.IntVar(&o.restarts, "restarts", 300, "containers that end one after the other")
	flag.IntVar(&o.storm, "storm", 2000, "containers of the other namespaces than the last that end together")
	flag.DurationVar(&o.stormWithin, "storm-within", 5*time.Second, "within which time they end")
	flag.DurationVar(&o.hook, "hook", 100*time.Millisecond, "how long a hook takes")
	flag.DurationVar(&o.apiDelay, "api-delay", 0, "delay of each answer of the API server to the guardian; the pods then also report a role")
	flag.DurationVar(&o.apiAway, "api-away", 10*time.Minute, "with -api-delay, how long the API server is silent")
	flag.IntVar(&o.notify, "notify", 0, "turn notifications on, and measure this many of them")
	flag.Parse()
	if o.address == "" || o.namespaces < 2 || o.sets < o.namespaces {
		log.Fatal("fleet: -address is needed, two namespaces at least, and a set for each: see -help")
	}
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	check(err, "read KUBECONFIG")
	config.QPS = -1 // No client-side limit; only the priority and fairness of the API server applies.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	f := &fleet{options: o, config: config, client: kubernetes.NewForConfigOrDie(config), began: time.Now()}
	err = f.run(ctx)
	f.takeAway()
	check(err, "measure")
}

// fleet holds the options, the clients and the state of a benchmark.
type fleet struct {
	options
	config  *rest.Config
	client  *kubernetes.Clientset
	kubelet *kubelet
	began   time.Time
}

func (f *fleet) run(ctx context.Context) (err error) {
	var messages <-chan string
	if f.notify > 0 {
		defer func() { err = errors.Join(err, f.turnNotificationsOff(context.Background())) }()
		if messages, err = f.turnNotificationsOn(ctx); err != nil {
			return fmt.Errorf("turn notifications on: %w", err)
		}
	}
	if err := f.makeNodes(ctx); err != nil {
		return fmt.Errorf("make nodes: %w", err)
	}
	if err := f.makeSets(ctx); err != nil {
		return fmt.Errorf("make sets: %w", err)
	}
	if err := f.settled(ctx); err != nil {
		return err
	}
	if f.apiDelay > 0 {
		return f.measureBusy(ctx)
	}
	controller, err := findController()
	if err != nil {
		return err
	}
	if f.notify > 0 {
		return f.measureNotifications(ctx, controller, messages)
	}
	if err := f.measureIdle(ctx, controller); err != nil {
		return err
	}
	if err := f.measureRestarts(ctx, controller); err != nil {
		return err
	}
	return f.measureStorm(ctx, controller)
}

// say prints a step with the time since the start.
func (f *fleet) say(format string, args ...any) {
	fmt.Printf("%7.1f s  %s\n", time.Since(f.began).Seconds(), fmt.Sprintf(format, args...))
}

func check(err error, what string) {
	if err != nil {
		log.Fatalf("fleet: cannot %s: %v", what, err)
	}
}
