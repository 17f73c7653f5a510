import { test } from 'node:test';
import { fc, underFaults } from 'kontiki/lab';
import { Counters } from './counters.mjs';

// Runs random commands on simulated clusters whose replicas crash, are partitioned and lose
// their disks.
test('no counter ever goes below zero, and all replicas agree', () =>
  underFaults({
    stateMachine: () => new Counters(),
    commands: fc.record({ name: fc.constantFrom('apples', 'pears'), by: fc.integer({ min: -3, max: 5 }) }),
    queries: fc.constantFrom('apples', 'pears'),
    invariant: ({ values }) => [...values.values()].every((value) => value >= 0),
  }));
