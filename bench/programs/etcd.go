// The load generator for etcd. Its callers use etcd's own Go client. Build it together with load.go.
//
// usage: etcd-load ENDPOINT ENDPOINT ENDPOINT
//
// The program speaks the protocol that support/load-program.ts describes. A request has a fourth field, the number of
// connections to use. The operations are:
//
//	propose       Each caller writes 256 bytes under one of many keys, one call at a time.
//	offer         The same writes start at a fixed rate.
//	linearizable  Each caller reads one of those keys.
//	lock          Each caller has a lease of its own, and takes and releases the same lock.
//	watch         The callers watch the same key. The latencies are from the start of a write to each delivery.
package main

import (
	"context"
	"fmt"
	"math/rand"
	"os"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

const (
	connectionsMax = 16
	keys           = 10000
	readyWithin    = 30 * time.Second
)

func main() {
	value := strings.Repeat("x", valueBytes)
	clients := connectToLeader(os.Args[1:], value)
	fill(clients[0], value)
	fmt.Println("ready")
	for {
		var operation string
		var size, connections int
		var seconds float64
		if _, err := fmt.Scan(&operation, &size, &seconds, &connections); err != nil {
			return
		}
		if operation == "offer" {
			offer(size, seconds, func(turn int) error {
				_, err := clients[turn%connections].Put(context.Background(), keyAt(rand.Intn(keys)), value)
				return err
			})
			continue
		}
		ctx, cancel := context.WithCancel(context.Background())
		measure(prepare(ctx, operation, clients[:connections], size, value), seconds)
		cancel()
	}
}

// connectToLeader connects directly to the leader, as a Kontiki client does. A follower would forward every call.
func connectToLeader(endpoints []string, value string) []*clientv3.Client {
	for turn := 0; ; turn++ {
		clients := connect(endpoints[turn%len(endpoints)])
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

func connect(endpoint string) []*clientv3.Client {
	var clients []*clientv3.Client
	for i := 0; i < connectionsMax; i++ {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, DialTimeout: readyWithin})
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
	return closedLoop(calls)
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
