// The dqlite side of the `sql` and `service` benchmarks. It runs three processes over loopback, and makes its calls inside the leader.
// Build it together with load.go.
//
// usage: dqlite DIRECTORY PORT PORT PORT
//
// The program speaks the protocol that support/load-program.ts describes, with the operations that `serve` lists.
// It is the first member itself, and starts the other two with their position as a further argument.
package main

import (
	"bytes"
	"context"
	"database/sql"
	"fmt"
	"io"
	"math/rand"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/canonical/go-dqlite/app"
	"github.com/canonical/go-dqlite/client"
)

const (
	members    = 3
	readersMax = 16
	selectUser = "SELECT * FROM users WHERE name = ?"
)

func main() {
	directory, ports := os.Args[1], os.Args[2:2+members]
	if len(os.Args) > 2+members {
		position, err := strconv.Atoi(os.Args[2+members])
		check(err)
		open(directory, ports[position], "127.0.0.1:"+ports[0])
		io.Copy(io.Discard, os.Stdin)
		return
	}
	first := open(directory, ports[0])
	for position := 1; position < members; position++ {
		follower := exec.Command(os.Args[0], append(os.Args[1:], strconv.Itoa(position))...)
		follower.Stderr = os.Stderr
		input, err := follower.StdinPipe()
		check(err)
		check(follower.Start())
		defer follower.Wait()
		defer input.Close()
	}
	waitForVoters(first)
	db, err := first.Open(context.Background(), "bench")
	check(err)
	// dqlite refuses a second writer instead of queueing it, so the callers queue for one connection.
	db.SetMaxOpenConns(1)
	_, err = db.Exec(`CREATE TABLE entries (id INTEGER PRIMARY KEY, value BLOB);
		CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance); INSERT INTO accounts VALUES (1, 0), (2, 0);
		CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT UNIQUE, visits INTEGER);
		WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000) INSERT INTO users SELECT i, 'u' || i, 0 FROM n`)
	check(err)
	readers, err := first.Open(context.Background(), "bench")
	check(err)
	readers.SetMaxOpenConns(readersMax)
	readers.SetMaxIdleConns(readersMax)
	serve(db, readers)
}

func open(directory string, port string, cluster ...string) *app.App {
	own := filepath.Join(directory, port)
	check(os.Mkdir(own, 0o700))
	member, err := app.New(own, app.WithAddress("127.0.0.1:"+port), app.WithCluster(cluster),
		app.WithRolesAdjustmentFrequency(time.Second))
	check(err)
	check(member.Ready(context.Background()))
	return member
}

func waitForVoters(first *app.App) {
	within, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	leader, err := first.Leader(within)
	check(err)
	defer leader.Close()
	for voters := 0; voters < members; time.Sleep(50 * time.Millisecond) {
		nodes, err := leader.Cluster(within)
		check(err)
		voters = 0
		for _, node := range nodes {
			if node.Role == client.Voter {
				voters++
			}
		}
	}
}

func anyName() string {
	return "u" + strconv.Itoa(1+rand.Intn(1000))
}

func serve(db *sql.DB, readers *sql.DB) {
	lookup, err := readers.Prepare(selectUser)
	check(err)
	value := bytes.Repeat([]byte("x"), valueBytes)
	operations := map[string]func() error{
		"insert": func() error {
			_, err := db.Exec("INSERT INTO entries (value) VALUES (?)", value)
			return err
		},
		"select": func() error {
			return lookup.QueryRow(anyName()).Scan(new(int), new(string), new(int))
		},
		"increment": func() error {
			tx, err := db.Begin()
			check(err)
			var id, visits int
			check(tx.QueryRow(selectUser, anyName()).Scan(&id, new(string), &visits))
			_, err = tx.Exec("UPDATE users SET visits = ? WHERE id = ?", visits+1, id)
			check(err)
			return tx.Commit()
		},
		"transfer": func() error {
			tx, err := db.Begin()
			check(err)
			var balances [2]int
			for at := range balances {
				check(tx.QueryRow("SELECT balance FROM accounts WHERE id = ?", at+1).Scan(&balances[at]))
			}
			for at, balance := range balances {
				_, err = tx.Exec("UPDATE accounts SET balance = ? WHERE id = ?", balance+2*at-1, at+1)
				check(err)
			}
			return tx.Commit()
		},
	}
	fmt.Println("ready")
	for {
		var operation string
		var callers int
		var seconds float64
		if _, err := fmt.Scan(&operation, &callers, &seconds); err != nil {
			return
		}
		calls := make([]func() error, callers)
		for caller := range calls {
			calls[caller] = operations[operation]
		}
		measure(closedLoop(calls), seconds)
	}
}
