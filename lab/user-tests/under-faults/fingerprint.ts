// A replay string holds seeds and paths, and no values. After a change to an arbitrary, it names another case, which can pass
// although the bug remains. Its fingerprint reveals that.
import { createHash } from 'node:crypto';
import { print } from '../search/print.ts';
import { drawnValuesOf } from './calls/drawn-inputs.ts';
import { type ClusterSearch, generateTrial } from './cluster/search-clusters.ts';
import { FINGERPRINT_LENGTH, type Replay, type StandaloneReplay } from './replay.ts';
import { longTrial, sequenceTrial } from './standalone/draw-trials.ts';
import { largeTrial } from './standalone/large-state.ts';
import type { Trial } from './standalone/trial.ts';

/**
 * Returns a hash of the values of the case that a replay names before its slash. A replay that passes has always run that case.
 *
 * The values are drawn again, so no handler, invariant or input's function has seen them, and a fix cannot change the hash.
 */
export function fingerprintOf(search: ClusterSearch, replay: Replay): string {
  const values =
    replay.kind === 'cluster' ? clusterValues(search, replay.seed) : standaloneValues(search, replay);
  const hash = createHash('sha256');
  for (const value of values) hash.update(`${print(drawnValuesOf(value))}\n`);
  return hash.digest('hex').slice(0, FINGERPRINT_LENGTH);
}

/** The steps of a deploy are left out, because a fix may add a version. */
function clusterValues(search: ClusterSearch, seed: number): unknown[] {
  const { scenario, steps } = generateTrial(search, seed);
  const faults = scenario.timeline
    .filter(({ fault }) => fault.kind !== 'upgrade')
    .map(({ atMs, forMs, fault }) => [atMs, forMs, fault.kind]);
  return [scenario.cluster.replicas, faults, ...steps.map(({ value }) => value)];
}

function standaloneValues(search: ClusterSearch, replay: StandaloneReplay): unknown[] {
  const trial = drawnTrial(search, replay);
  return [trial.snapshotAfter, trial.commands.length, ...trial.commands, ...trial.queries];
}

function drawnTrial(search: ClusterSearch, replay: StandaloneReplay): Trial {
  const { seed } = replay;
  switch (replay.kind) {
    case 'alone':
      return sequenceTrial(search, seed, replay.number);
    // A walk draws the commands of the long case.
    case 'walk':
    case 'long':
      return longTrial(search, seed);
    case 'large':
      return largeTrial(search, seed, replay.count);
  }
}
