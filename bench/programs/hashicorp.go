// The hashicorp/raft side of the `peers` benchmark. It runs three processes over loopback, with their logs in BoltDB. The
// calls are made inside the leader. Build it together with load.go.
//
// usage: hashicorp DIRECTORY PORT PORT PORT
//
// The program speaks the protocol that support/load-program.ts describes. It is the first member itself, and starts the
// other two with their position as a further argument.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb"
)

const (
	members = 3
	// The cache saves the leader from reading recent entries back from BoltDB to replicate them.
	cachedEntries = 512
)

type counter struct{ applied int }

func (c *counter) Apply(*raft.Log) interface{}         { c.applied++; return c.applied }
func (c *counter) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.New("snapshots are off") }
func (c *counter) Restore(io.ReadCloser) error         { return errors.New("snapshots are off") }

func main() {
	directory, ports := os.Args[1], os.Args[2:2+members]
	if len(os.Args) > 2+members {
		position, err := strconv.Atoi(os.Args[2+members])
		check(err)
		open(directory, ports, position)
		// A follower exits when its standard input closes, which happens at the latest when the first member dies.
		io.Copy(io.Discard, os.Stdin)
		return
	}
	for position := 1; position < members; position++ {
		follower := exec.Command(os.Args[0], append(os.Args[1:], strconv.Itoa(position))...)
		follower.Stderr = os.Stderr
		input, err := follower.StdinPipe()
		check(err)
		check(follower.Start())
		defer follower.Wait()
		defer input.Close()
	}
	serve(open(directory, ports, 0))
}

// open starts one member. Only the first is bootstrapped. The others have no configuration until it sends them one, so
// they cannot campaign, and the first member becomes the leader.
func open(directory string, ports []string, position int) *raft.Raft {
	var servers []raft.Server
	for _, port := range ports {
		servers = append(servers, raft.Server{ID: raft.ServerID(port), Address: raft.ServerAddress("127.0.0.1:" + port)})
	}
	config := raft.DefaultConfig()
	config.LocalID = servers[position].ID
	config.LogOutput = io.Discard
	config.SnapshotThreshold = math.MaxUint64
	// With the default of 500 ms, the leader would step down after a brief stall.
	config.HeartbeatTimeout, config.ElectionTimeout, config.LeaderLeaseTimeout = 2*time.Second, 2*time.Second, 2*time.Second
	store, err := raftboltdb.NewBoltStore(filepath.Join(directory, ports[position]+".db"))
	check(err)
	log, err := raft.NewLogCache(cachedEntries, store)
	check(err)
	transport, err := raft.NewTCPTransport(string(servers[position].Address), nil, members, 10*time.Second, io.Discard)
	check(err)
	member, err := raft.NewRaft(config, &counter{}, log, store, raft.NewDiscardSnapshotStore(), transport)
	check(err)
	if position == 0 {
		check(member.BootstrapCluster(raft.Configuration{Servers: servers}).Error())
	}
	return member
}

func serve(member *raft.Raft) {
	for deadline := time.Now().Add(30 * time.Second); member.State() != raft.Leader; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			check(errors.New("hashicorp/raft elected no leader within 30 s"))
		}
	}
	value := bytes.Repeat([]byte("x"), valueBytes)
	propose := func() error { return member.Apply(value, 0).Error() }
	fmt.Println("ready")
	for {
		var operation string
		var size int
		var seconds float64
		if _, err := fmt.Scan(&operation, &size, &seconds); err != nil {
			return
		}
		if operation == "offer" {
			offer(size, seconds, func(int) error { return propose() })
			continue
		}
		calls := make([]func() error, size)
		for caller := range calls {
			calls[caller] = propose
		}
		measure(closedLoop(calls), seconds)
	}
}
