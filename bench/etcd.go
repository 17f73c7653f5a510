// The etcd side of the `client` benchmark. It starts three etcd processes over loopback, with their logs on disk. Each caller
// runs in this process and writes or reads 256 bytes under one of many keys, one call at a time.
//
// usage: etcd DIRECTORY PORT PORT PORT PORT PORT PORT
//
// The program first prints the leader's endpoint. It then reads lines of the form "propose|linearizable CALLERS SECONDS"
// and prints, for each line, the calls per second and the p50 and p99 latency in milliseconds.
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
)

const (
	members       = 3
	connections   = 16
	keys          = 10000
	valueBytes    = 256
	warmFor       = 500 * time.Millisecond
	readyWithin   = 30 * time.Second
	endWithParent = 1 // PR_SET_PDEATHSIG
)

type call func(client *clientv3.Client, key string) error

func main() {
	// The parent-death signal is tied to an OS thread, so that thread must live as long as this process.
	runtime.LockOSThread()
	syscall.RawSyscall(syscall.SYS_PRCTL, endWithParent, uintptr(syscall.SIGKILL), 0)
	directory, ports := os.Args[1], os.Args[2:]
	servers := start(directory, ports)
	value := strings.Repeat("x", valueBytes)
	put := func(client *clientv3.Client, key string) error {
		_, err := client.Put(context.Background(), key, value)
		return err
	}
	get := func(client *clientv3.Client, key string) error {
		_, err := client.Get(context.Background(), key)
		return err
	}
	clients := connectToLeader(ports[:members], value)
	fmt.Println(clients[0].Endpoints()[0])
	for {
		var operation string
		var callers int
		var seconds float64
		if _, err := fmt.Scan(&operation, &callers, &seconds); err != nil {
			break
		}
		do := map[string]call{"propose": put, "linearizable": get}[operation]
		duration := time.Duration(seconds * float64(time.Second))
		load(clients, do, callers, warmFor)
		// Calls still in flight at the deadline are counted, so the elapsed time includes them too, as it does for Kontiki.
		beganAt := time.Now()
		took := load(clients, do, callers, duration)
		report(took, time.Since(beganAt))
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
	for i := 0; i < connections; i++ {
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

// load runs the callers for the given duration and returns the latency of each call.
func load(clients []*clientv3.Client, do call, callers int, duration time.Duration) []time.Duration {
	var all sync.WaitGroup
	took := make([][]time.Duration, callers)
	until := time.Now().Add(duration)
	for caller := 0; caller < callers; caller++ {
		all.Add(1)
		go func(caller int) {
			defer all.Done()
			random := rand.New(rand.NewSource(int64(caller)))
			for calledAt := time.Now(); calledAt.Before(until); calledAt = time.Now() {
				check(do(clients[caller%len(clients)], keyAt(random.Intn(keys))))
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
