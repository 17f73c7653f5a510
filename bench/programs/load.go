// The loads that the Go programs share. They follow the same rules as support/load.ts does for Kontiki.
package main

import (
	"fmt"
	"os"
	"sort"
	"sync"
	"time"
)

const (
	valueBytes   = 256
	warmFor      = 500 * time.Millisecond
	offerWarmFor = 250 * time.Millisecond
)

// A workload runs for a duration and returns the latencies that it measured.
type workload func(duration time.Duration) []time.Duration

// measure warms a workload up, runs it and prints its figures.
func measure(run workload, seconds float64) {
	run(warmFor)
	// Calls still in flight at the deadline are counted, so the elapsed time includes them too, as it does for Kontiki.
	beganAt := time.Now()
	took := run(time.Duration(seconds * float64(time.Second)))
	report(took, time.Since(beganAt))
}

// closedLoop returns a workload that repeats each call in a goroutine of its own.
func closedLoop(calls []func() error) workload {
	return func(duration time.Duration) (together []time.Duration) {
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
		for _, one := range took {
			together = append(together, one...)
		}
		return together
	}
}

// offer runs an open loop and prints its figures. A latency counts from the time at which the call was due.
func offer(perSecond int, seconds float64, call func(turn int) error) {
	var all sync.WaitGroup
	uncounted := int(offerWarmFor.Seconds() * float64(perSecond))
	took := make([]time.Duration, uncounted+int(seconds*float64(perSecond)))
	beganAt := time.Now()
	for turn := range took {
		dueAt := beganAt.Add(time.Duration(turn) * time.Second / time.Duration(perSecond))
		time.Sleep(time.Until(dueAt))
		all.Add(1)
		go func(turn int) {
			defer all.Done()
			check(call(turn))
			took[turn] = time.Since(dueAt)
		}(turn)
	}
	all.Wait()
	report(took[uncounted:], time.Since(beganAt)-offerWarmFor)
}

func report(took []time.Duration, duration time.Duration) {
	sort.Slice(took, func(a, b int) bool { return took[a] < took[b] })
	at := func(share float64) float64 {
		return took[int(share*float64(len(took)))].Seconds() * 1000
	}
	fmt.Printf("%.1f %.3f %.3f\n", float64(len(took))/duration.Seconds(), at(0.5), at(0.99))
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
