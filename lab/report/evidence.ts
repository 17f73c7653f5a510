import { msgpackCodec } from '../../src/node/command-codec.ts';
import type { Entry, Index } from '../../src/raft/log/entry.ts';
import { termAt } from '../../src/raft/log/log.ts';
import type { RaftState } from '../../src/raft/state.ts';
import { entryDigest } from '../checkers/entry-digest.ts';
import { checkLinearizable } from '../checkers/linearizability.ts';
import { describeCall } from '../workload/describe-operation.ts';
import type { Operation } from '../workload/history.ts';
import type { KvCommand } from '../workload/kv.ts';
import type { DrawnEntry, DrawnLog, DrawnOperation, DrawnViolation } from './drawing.ts';
import { hadNoTime } from './had-no-time.ts';
import type { RunPicture } from './picture.ts';
import type { RunResult } from './run-result.ts';

/** The number of log entries shown on each side of the entry that a violation concerns. */
const AROUND = 3;

/**
 * Collects the evidence for a run's violation: the non-linearizable operations, or each replica's log around
 * the entry named in the violation's message.
 */
export function evidenceOf(run: RunResult, picture: RunPicture): DrawnViolation | null {
  const { violation } = run;
  if (violation === null) return null;
  const verdict = violation.undecided || hadNoTime(run) ? 'undecided' : 'violation';
  const { atMs, sentence, checker, undecided } = violation;
  const isOfClients = checker === 'linearizability' && undecided === undefined;
  const unorderable = isOfClients ? unorderableOf(picture.operations) : [];
  const entry = /\bentry (\d+)/.exec(sentence)?.[1];
  const logs =
    entry === undefined || isOfClients
      ? []
      : [...picture.states].sort().map(([, state]) => logAround(state, Number(entry)));
  return { verdict, atMs, sentence, checker, unorderable, logs };
}

function unorderableOf(operations: readonly Operation[]): DrawnOperation[] {
  const found = checkLinearizable(operations);
  if (found === null || 'undecided' in found) return [];
  return found.operations.map((operation) => {
    const { client, calledAtMs, outcome } = operation;
    const toMs = outcome?.kind === 'ok' ? outcome.atMs : null;
    return { client, fromMs: calledAtMs, toMs, what: describeCall(operation) };
  });
}

function logAround(state: RaftState, index: Index): DrawnLog {
  const first = Math.max(1, index - AROUND);
  const entries = Array.from({ length: index + AROUND - first + 1 }, (_, at) => entryAt(state, first + at));
  const { self, commitIndex, appliedIndex, durable } = state;
  return { replica: self.id, commit: commitIndex, applied: appliedIndex, durable: durable.index, entries };
}

function entryAt({ log }: RaftState, index: Index): DrawnEntry {
  const held = log.cache.find((entry) => entry.index === index);
  if (held !== undefined) return { index, term: held.term, what: describeEntry(held) };
  if (index > log.lastIndex) return { index, term: null, what: '' };
  return index <= log.floorIndex
    ? { index, term: null, what: 'in a snapshot' }
    : { index, term: termAt(log, index), what: '' };
}

function describeEntry(entry: Entry): string {
  if (entry.kind !== 'command') return entry.kind;
  try {
    const command = msgpackCodec<KvCommand>().decode(entry.payload);
    if (command.kind === 'write' || command.kind === 'cas') return `${command.key} = ${command.value}`;
  } catch {
    // The payload is corrupted or uses another codec. The digest below still distinguishes such entries.
  }
  return `bytes ${entryDigest(entry).toString(36).slice(0, 6)}`;
}
