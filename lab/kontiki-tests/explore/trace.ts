import { describeEffect, describeState } from '../../../src/raft/describe.ts';
import { Cluster, ImpossibleStep } from './cluster.ts';
import type { Failure } from './monitor.ts';
import type { RandomScope } from './random/random-scope.ts';
import { TimedCluster } from './random/timed-cluster.ts';
import type { Scope } from './scope.ts';

/**
 * A trace is a text file with the line `scope NAME`, followed by one step per line. Comments begin with `#`.
 * Indented lines show what the step above them did, and are ignored when the trace is read.
 */
export interface Trace {
  readonly scope: string;
  readonly steps: readonly string[];
}

/** Returns the trace in this text, or null if the text does not begin with the name of a scope. */
export function parseTrace(text: string): Trace | null {
  const [first = '', ...steps] = text
    .split('\n')
    .filter((line) => /^[^\s#]/.test(line))
    .map((line) => line.trimEnd());
  const scope = /^scope (\S+)$/.exec(first)?.[1];
  return scope === undefined ? null : { scope, steps };
}

export interface Replay {
  /** The text of the trace file, with the effects of each step that was taken. */
  readonly text: string;
  /** The violation at which the replay stopped, or null. */
  readonly failure: Failure | null;
  /** The step at which the replay stopped because it was not possible, or null. */
  readonly impossible: ImpossibleStep | null;
}

/** Takes the steps on fresh replicas and checkers, without memoization. Budgets do not apply. */
export function replay(scope: Scope | RandomScope, steps: readonly string[]): Replay {
  const cluster = 'seed' in scope ? new TimedCluster(scope) : new Cluster(scope);
  const lines = [`scope ${scope.name}`, ...cluster.replicas.map(({ view }) => `    ${describeState(view)}`)];
  let impossible: ImpossibleStep | null = null;
  try {
    for (const step of steps) {
      if (cluster.failure !== null) break;
      const { replica, outcome } = cluster.perform(step);
      const affected = replica === undefined ? (step === 'heal' ? cluster.replicas : []) : [replica];
      const results = [
        ...(outcome?.effects ?? []).map(describeEffect),
        ...affected.map(({ view }) => describeState(view)),
      ];
      lines.push(step, ...results.map((line) => `    ${line}`));
    }
  } catch (error) {
    if (!(error instanceof ImpossibleStep)) throw error;
    impossible = error;
  }
  const { failure } = cluster;
  if (failure !== null) lines.push(`# ${failure.checker}: ${failure.message.replaceAll('\n', '\n# ')}`);
  return { text: `${lines.join('\n')}\n`, failure, impossible };
}
