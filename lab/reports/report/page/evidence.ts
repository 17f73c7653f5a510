import { msgpackCodec } from '../../../../src/common/codec/command-codec.ts';
import type { Entry, Index } from '../../../../src/raft/log/entry.ts';
import { termAt } from '../../../../src/raft/log/log.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import { entryDigest } from '../../../worlds/checkers/entry-digest.ts';
import { checkLinearizable } from '../../../worlds/checkers/history/linearizability.ts';
import { describeCall } from '../../../worlds/workload/describe-operation.ts';
import type { Operation } from '../../../worlds/workload/history.ts';
import type { KvCommand } from '../../../worlds/workload/kv.ts';
import type { RunResult } from '../../../worlds/world/results/run-result.ts';
import { wasMachineTooBusy } from '../machine-too-busy.ts';
import type { RunRecording } from './run-recording.ts';
import type { EvidenceOperation, ExcerptEntry, LogExcerpt, ViolationEvidence } from './timeline.ts';

/** The number of log entries shown on each side of the entry that a violation concerns. */
const CONTEXT_ENTRIES = 3;

/**
 * Collects the evidence for a run's violation: the non-linearizable operations, or each replica's log around
 * the entry named in the violation's message.
 */
export function evidenceOf(run: RunResult, recording: RunRecording): ViolationEvidence | null {
  const { violation } = run;
  if (violation === null) return null;
  const verdict = violation.undecided || wasMachineTooBusy(run) ? 'undecided' : 'violation';
  const { atMs, message, checker, undecided } = violation;
  const isLinearizability = checker === 'linearizability' && undecided === undefined;
  const nonLinearizable = isLinearizability ? findNonLinearizable(recording.operations) : [];
  const entry = /\bentry (\d+)/.exec(message)?.[1];
  const logs =
    entry === undefined || isLinearizability
      ? []
      : [...recording.states].sort().map(([, state]) => logAround(state, Number(entry)));
  return { verdict, atMs, message, checker, nonLinearizable, logs };
}

function findNonLinearizable(operations: readonly Operation[]): EvidenceOperation[] {
  const found = checkLinearizable(operations);
  if (found === null || 'undecided' in found) return [];
  return found.operations.map((operation) => {
    const { client, calledAtMs, outcome } = operation;
    const toMs = outcome?.kind === 'ok' ? outcome.atMs : null;
    return { client, fromMs: calledAtMs, toMs, what: describeCall(operation) };
  });
}

function logAround(state: RaftState, index: Index): LogExcerpt {
  const first = Math.max(1, index - CONTEXT_ENTRIES);
  const entries = Array.from({ length: index + CONTEXT_ENTRIES - first + 1 }, (_, at) =>
    entryAt(state, first + at),
  );
  const { self, commitIndex, appliedIndex, durable } = state;
  return { replica: self.id, commit: commitIndex, applied: appliedIndex, durable: durable.index, entries };
}

function entryAt({ log }: RaftState, index: Index): ExcerptEntry {
  const cached = log.cache.find((entry) => entry.index === index);
  if (cached !== undefined) return { index, term: cached.term, what: describeEntry(cached) };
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
    // The payload is corrupted or uses another codec. Fall back to showing a hash of the entry, which still
    // tells different entries apart.
  }
  return `bytes ${entryDigest(entry).toString(36).slice(0, 6)}`;
}
