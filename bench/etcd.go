// The etcd side of the `client` and `coordination` benchmarks. It starts three etcd processes over loopback, with their logs
// on disk. The callers run in this process, and use etcd's own Go client.
//
// usage: etcd DIRECTORY PORT PORT PORT PORT PORT PORT
//
// The program first prints the leader's endpoint. It then reads lines of the form "OPERATION CALLERS SECONDS CONNECTIONS"
// and prints, for each line, the calls per second and the p50 and p99 latency in milliseconds. The operations are:
//
//	propose       Each caller writes 256 bytes under one of many keys, one call at a time.
//	linearizable  Each caller reads one of those keys.
//	lock          Each caller has a lease of its own, and takes and releases the same lock.
//	watch         The callers watch the same key. The latencies are from the start of a write to each delivery.
package main

import (
	"context"
	"fmt"
	"math/rand"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sort"
	"strings"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

const (
	members        = 3
	connectionsMax = 16
	keys           = 10000
	valueBytes     = 256
	warmFor        = 500 * time.Millisecond
	readyWithin    = 30 * time.Second
	endWithParent  = 1 // PR_SET_PDEATHSIG
)

// A workload runs for a duration and returns the latencies that it measured.
type workload func(duration time.Duration) []time.Duration

func main() {
	// The parent-death signal is tied to an OS thread, so that thread must live as long as this process.
	runtime.LockOSThread()
	syscall.RawSyscall(syscall.SYS_PRCTL, endWithParent, uintptr(syscall.SIGKILL), 0)
	directory, ports := os.Args[1], os.Args[2:]
	servers := start(directory, ports)
	value := strings.Repeat("x", valueBytes)
	clients := connectToLeader(ports[:members], value)
	fill(clients[0], value)
	fmt.Println(clients[0].Endpoints()[0])
	for {
		var operation string
		var callers, connections int
		var seconds float64
		if _, err := fmt.Scan(&operation, &callers, &seconds, &connections); err != nil {
			break
		}
		ctx, cancel := context.WithCancel(context.Background())
		run := prepare(ctx, operation, clients[:connections], callers, value)
		run(warmFor)
		// Calls still in flight at the deadline are counted, so the elapsed time includes them too, as it does for Kontiki.
		beganAt := time.Now()
		took := run(time.Duration(seconds * float64(time.Second)))
		elapsed := time.Since(beganAt)
		cancel()
		report(took, elapsed)
	}
	for _, server := range servers {
		check(server.Process.Kill())
		server.Wait()
	}
}

func start(directory string, ports []string) []*exec.Cmd {
	address := func(port string) string { return "http://127.0.0.1:" + port }
	var cluster []string
	for i := 0; i < members; i++ {
		cluster = append(cluster, fmt.Sprintf("n%d=%s", i, address(ports[members+i])))
	}
	var servers []*exec.Cmd
	for i := 0; i < members; i++ {
		client, peer := address(ports[i]), address(ports[members+i])
		server := exec.Command("etcd", "--name", fmt.Sprintf("n%d", i), "--log-level", "error", "--logger", "zap",
			"--data-dir", filepath.Join(directory, fmt.Sprintf("n%d", i)),
			"--listen-client-urls", client, "--advertise-client-urls", client,
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
			"--initial-cluster", strings.Join(cluster, ","), "--initial-cluster-state", "new")
		server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		check(server.Start())
		servers = append(servers, server)
	}
	return servers
}

// connectToLeader connects directly to the leader, as a Kontiki client does. A follower would forward every call.
func connectToLeader(ports []string, value string) []*clientv3.Client {
	for turn := 0; ; turn++ {
		clients := connect(ports[turn%len(ports)])
		awaitReady(clients[0], value)
		status, err := clients[0].Status(context.Background(), clients[0].Endpoints()[0])
		check(err)
		if status.Leader == status.Header.MemberId {
			return clients
		}
		for _, client := range clients {
			client.Close()
		}
	}
}

func connect(port string) []*clientv3.Client {
	var clients []*clientv3.Client
	for i := 0; i < connectionsMax; i++ {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{"127.0.0.1:" + port}, DialTimeout: readyWithin})
		check(err)
		clients = append(clients, client)
	}
	return clients
}

// awaitReady retries a write until it succeeds, which requires both a connection and an elected leader.
func awaitReady(client *clientv3.Client, value string) {
	for deadline := time.Now().Add(readyWithin); ; time.Sleep(100 * time.Millisecond) {
		within, cancel := context.WithDeadline(context.Background(), deadline)
		_, err := client.Put(within, keyAt(0), value)
		cancel()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			check(err)
		}
	}
}

func keyAt(index int) string { return fmt.Sprintf("key-%05d", index) }

func fill(client *clientv3.Client, value string) {
	for first := 0; first < keys; first += 100 {
		var puts []clientv3.Op
		for index := first; index < first+100; index++ {
			puts = append(puts, clientv3.OpPut(keyAt(index), value))
		}
		_, err := client.Txn(context.Background()).Then(puts...).Commit()
		check(err)
	}
}

// prepare returns the workload of an operation. Its sessions and watches end with ctx.
func prepare(ctx context.Context, operation string, clients []*clientv3.Client, callers int, value string) workload {
	if operation == "watch" {
		return watch(ctx, clients, callers, value)
	}
	calls := make([]func() error, callers)
	for caller := range calls {
		client := clients[caller%len(clients)]
		random := rand.New(rand.NewSource(rand.Int63()))
		switch operation {
		case "propose":
			calls[caller] = func() error {
				_, err := client.Put(context.Background(), keyAt(random.Intn(keys)), value)
				return err
			}
		case "linearizable":
			calls[caller] = func() error {
				_, err := client.Get(context.Background(), keyAt(random.Intn(keys)))
				return err
			}
		case "lock":
			session, err := concurrency.NewSession(client, concurrency.WithContext(ctx), concurrency.WithTTL(10))
			check(err)
			mutex := concurrency.NewMutex(session, "lock")
			calls[caller] = func() error {
				check(mutex.Lock(ctx))
				return mutex.Unlock(ctx)
			}
		default:
			check(fmt.Errorf("unknown operation %s", operation))
		}
	}
	return func(duration time.Duration) []time.Duration { return load(calls, duration) }
}

// load repeats each call in a goroutine of its own, and returns the latencies.
func load(calls []func() error, duration time.Duration) []time.Duration {
	var all sync.WaitGroup
	took := make([][]time.Duration, len(calls))
	until := time.Now().Add(duration)
	for caller := range calls {
		all.Add(1)
		go func(caller int) {
			defer all.Done()
			for calledAt := time.Now(); calledAt.Before(until); calledAt = time.Now() {
				check(calls[caller]())
				took[caller] = append(took[caller], time.Since(calledAt))
			}
		}(caller)
	}
	all.Wait()
	var together []time.Duration
	for _, one := range took {
		together = append(together, one...)
	}
	return together
}

// watch starts each write once every watcher has received the previous one, so that no backlog can build up.
func watch(ctx context.Context, clients []*clientv3.Client, watchers int, value string) workload {
	var pending sync.WaitGroup
	deliveredAt := make([]time.Time, watchers)
	for watcher := 0; watcher < watchers; watcher++ {
		responses := clients[watcher%len(clients)].Watch(ctx, "watched", clientv3.WithCreatedNotify())
		<-responses
		go func(watcher int) {
			for response := range responses {
				for range response.Events {
					deliveredAt[watcher] = time.Now()
					pending.Done()
				}
			}
		}(watcher)
	}
	return func(duration time.Duration) (took []time.Duration) {
		for until := time.Now().Add(duration); time.Now().Before(until); {
			pending.Add(watchers)
			writtenAt := time.Now()
			_, err := clients[0].Put(ctx, "watched", value)
			check(err)
			pending.Wait()
			for _, at := range deliveredAt {
				took = append(took, at.Sub(writtenAt))
			}
		}
		return took
	}
}

func report(took []time.Duration, duration time.Duration) {
	sort.Slice(took, func(a, b int) bool { return took[a] < took[b] })
	at := func(share float64) float64 {
		return took[int(share*float64(len(took)-1))].Seconds() * 1000
	}
	fmt.Printf("%.1f %.3f %.3f\n", float64(len(took))/duration.Seconds(), at(0.5), at(0.99))
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
