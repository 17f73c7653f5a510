// The load generator for etcd. Its callers use etcd's own Go client. Build it together with load.go.
//
// usage: etcd-load ENDPOINT ENDPOINT ENDPOINT
//
// The program speaks the protocol that support/load-program.ts describes. A request has a fourth field, the number of
// connections to use. The operations are:
//
//	propose  Each caller writes 256 bytes under one of many keys, one call at a time.
//	offer    The same writes start at a fixed rate.
package main

import (
	"context"
	"fmt"
	"math/rand"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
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
		measure(writes(clients[:connections], size, value), seconds)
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

// writes returns the workload of callers that share the clients.
func writes(clients []*clientv3.Client, callers int, value string) workload {
	calls := make([]func() error, callers)
	for caller := range calls {
		client := clients[caller%len(clients)]
		random := rand.New(rand.NewSource(rand.Int63()))
		calls[caller] = func() error {
			_, err := client.Put(context.Background(), keyAt(random.Intn(keys)), value)
			return err
		}
	}
	return closedLoop(calls)
}
