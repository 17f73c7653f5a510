import { describeEffect, describeEnvelope, describeEvent } from '../../../src/raft/describe.ts';
import type { ReadGrantedEffect } from '../../../src/raft/effect.ts';
import type { RaftEvent } from '../../../src/raft/event.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import type { FakeReplica } from '../cluster.ts';

/** The fields of a replica's state that a trace reports, formatted as strings. */
interface View {
  readonly role: string;
  readonly term: string;
  readonly votedFor: string;
  readonly leader: string;
  readonly last: string;
  readonly durable: string;
  readonly commitIndex: string;
  readonly appliedIndex: string;
}

/**
 * Observes a cluster and prints what changed. In verbose mode it prints every step of every core, including
 * its messages. In brief mode it prints only the events and the final differences, and puts replicas with the
 * same change on one line.
 */
export class TracePrinter {
  readonly #replicas: readonly FakeReplica[];
  #views: Map<FakeReplica, View>;
  #eventsSeen: Map<FakeReplica, number>;
  #verbose = true;
  #lines: string[] = [];
  /**
   * The ids of the replicas that emitted each event, keyed by the event's text, in order of first occurrence.
   */
  #events = new Map<string, string[]>();
  #sent: Envelope[] = [];
  #granted: ReadGrantedEffect[] = [];

  constructor(replicas: readonly FakeReplica[]) {
    this.#replicas = replicas;
    this.#views = this.#viewAll();
    this.#eventsSeen = new Map(replicas.map((replica) => [replica, replica.events.length]));
  }

  begin(verbosity: 'verbose' | 'brief'): void {
    this.#verbose = verbosity === 'verbose';
    this.#lines = [];
    this.#events = new Map();
    this.#sent = [];
    this.#views = this.#viewAll();
  }

  end(): string[] {
    if (this.#verbose) return this.#lines;
    const lines = [...this.#lines];
    for (const [text, ids] of this.#events) lines.push(`${ids.sort().join(',')} ${text}`);
    const changes = new Map<string, string[]>();
    for (const replica of this.#replicas) {
      const change = this.#changeOf(replica);
      if (change !== '') changes.set(change, [...(changes.get(change) ?? []), replica.id]);
    }
    for (const [change, ids] of changes) lines.push(`${ids.join(',')} ${change}`);
    return lines;
  }

  print(line: string): void {
    this.#lines.push(line);
  }

  /** Prints a line only in verbose mode, such as a note that a message was dropped. */
  printVerbose(line: string): void {
    if (this.#verbose) this.#lines.push(line);
  }

  onSend(envelope: Envelope): void {
    this.#sent.push(envelope);
  }

  onGranted(_replica: FakeReplica, read: ReadGrantedEffect): void {
    this.#granted.push(read);
  }

  /** Records or prints the events, state changes and messages of a core whose effects were just drained. */
  onStep(replica: FakeReplica): void {
    const events = replica.events.slice(this.#eventsSeen.get(replica) ?? 0);
    this.#eventsSeen.set(replica, replica.events.length);
    for (const event of events) if (isPrinted(event)) this.#printEvent(replica.id, describeEvent(event));
    for (const read of this.#granted.splice(0)) this.#printEvent(replica.id, describeEffect(read));
    const messages = this.#sent.splice(0);
    if (!this.#verbose) return;
    const change = this.#changeOf(replica);
    if (change !== '') this.#lines.push(`${replica.id} ${change}`);
    this.#views.set(replica, viewOf(replica));
    for (const envelope of messages) this.#lines.push(describeEnvelope(envelope));
  }

  #printEvent(id: string, text: string): void {
    if (this.#verbose) {
      this.#lines.push(`${id} ${text}`);
      return;
    }
    const ids = this.#events.get(text) ?? [];
    if (!ids.includes(id)) ids.push(id);
    this.#events.set(text, ids);
  }

  #changeOf(replica: FakeReplica): string {
    const before = this.#views.get(replica);
    const after = viewOf(replica);
    if (before === undefined) return '';
    const changes: string[] = [];
    for (const name of Object.keys(after) as (keyof View)[]) {
      if (before[name] === after[name] || isImplied(name, after)) continue;
      const change = before[name] === '' ? after[name] : `${before[name]} -> ${after[name]}`;
      changes.push(name === 'role' ? change + stepDownReason(replica, before, after) : `${name} ${change}`);
    }
    return changes.join(', ');
  }

  #viewAll(): Map<FakeReplica, View> {
    return new Map(this.#replicas.map((replica) => [replica, viewOf(replica)]));
  }
}

function viewOf({ core, disk, appliesAtOnce }: FakeReplica): View {
  if (core === null) {
    const none = 'none';
    return {
      role: 'down',
      term: String(disk.hardState.term),
      votedFor: disk.hardState.votedFor?.id ?? none,
      leader: none,
      last: '',
      durable: '',
      commitIndex: '',
      appliedIndex: '',
    };
  }
  const { hardState, role, leader, log, durable, commitIndex, appliedIndex } = core.state;
  return {
    role,
    term: String(hardState.term),
    votedFor: hardState.votedFor?.id ?? 'none',
    leader: leader?.id ?? 'none',
    last: `${log.lastIndex}/${log.runs.at(-1)?.term ?? log.floorTerm}`,
    // A quick disk catches up with the log within the step, so its durable index is not printed.
    durable: disk.persistsAtOnce ? '' : String(durable.index),
    commitIndex: String(commitIndex),
    appliedIndex: appliesAtOnce ? '' : String(appliedIndex),
  };
}

/**
 * Returns whether a changed field can be omitted: a leader is its own leader, a new term clears the vote, and
 * for a crashed replica only the role is printed.
 */
function isImplied(name: keyof View, after: View): boolean {
  if (after.role === 'down') return name !== 'role';
  if (name === 'leader') return after.role === 'leader';
  if (name === 'votedFor') return after.votedFor === 'none';
  return after[name] === '';
}

/**
 * Returns the reason why a replica became a follower, or '' for other role changes, which its messages
 * explain.
 */
function stepDownReason(replica: FakeReplica, before: View, after: View): string {
  if (after.role !== 'follower' || before.role === 'down') return '';
  const last = replica.events.findLast((event) => event.kind === 'role-changed');
  return last === undefined || last.role !== 'follower' ? '' : ` (${last.reason})`;
}

/** Returns false for role, leader and commit events, which are already printed as state changes. */
function isPrinted({ kind }: RaftEvent): boolean {
  return kind !== 'role-changed' && kind !== 'leader-changed' && kind !== 'commit-advanced';
}
