import type { RotTarget } from '../../../lab/model/scenario/scenario.ts';
import type { Checker, Violation, WorldObservation } from '../../../lab/worlds/checkers/checker.ts';
import { CheckerSet } from '../../../lab/worlds/checkers/checker-set.ts';
import type { Observation } from '../../../src/node/base/observation.ts';
import type { HardState, LogFloor, MissingEntries, WriteEffect } from '../../../src/raft/effect.ts';
import { noStall } from '../../../src/raft/election/state.ts';
import type { Role } from '../../../src/raft/event.ts';
import type { MemberId, NodeId } from '../../../src/raft/identity.ts';
import type { ConfigurationEntry, Entry, Index, Term, TermRun } from '../../../src/raft/log/entry.ts';
import type { SnapshotMeta } from '../../../src/raft/log/snapshot.ts';
import type { Configuration } from '../../../src/raft/membership/configuration.ts';
import { emptyConfiguration } from '../../../src/raft/membership/configuration.ts';
import type { Message } from '../../../src/raft/message.ts';
import type { RaftState } from '../../../src/raft/state.ts';
import type { CoveredDamage, LogDamage } from '../../../src/storage/contract.ts';

/** Returns the member identity of a node whose disk was never wiped. */
export function memberOf(id: NodeId): MemberId {
  return { id, incarnation: `disk-of-${id}` };
}

/** @param id - The configuration's id: the `index.term` of its log entry. */
export function votersOf(id: string, ...voters: readonly (NodeId | MemberId)[]): Configuration {
  return {
    id,
    voters: voters.map((voter) => {
      const member = typeof voter === 'string' ? memberOf(voter) : voter;
      return { ...member, address: member.id };
    }),
    outgoing: [],
    learners: [],
    retired: [],
  };
}

export const threeVoters: Configuration = votersOf('1.1', 'n1', 'n2', 'n3');

export function noop(index: Index, term: Term): Entry {
  return { kind: 'noop', index, term };
}

export function command(index: Index, term: Term, text = `${index}`): Entry {
  return { kind: 'command', index, term, payload: new TextEncoder().encode(text) };
}

export function configured(
  index: Index,
  term: Term,
  clusterId = 'c1',
  configuration = threeVoters,
): ConfigurationEntry {
  return { kind: 'configuration', index, term, clusterId, configuration };
}

/** Builds a floor (compaction point) at this entry, with this configuration. */
export function floorAt(index: Index, term: Term, configuration = threeVoters): LogFloor {
  return { index, term, configuration };
}

export function snapshotAt(index: Index, term: Term, configuration = threeVoters): SnapshotMeta {
  return { index, term, configuration, size: 100, digest: 'd1' };
}

const putAside = { directory: 'damaged-1', why: 'the vote is lost' };

interface StepState {
  role?: Role;
  term: Term;
  vote?: NodeId | null;
  commit?: Index;
  applied?: Index;
  configuration?: Configuration;
  /** The configuration in force at the start of the step, if the step switched to a new one. */
  before?: Configuration | undefined;
  missing?: MissingEntries;
  nearlyFull?: boolean;
}

/**
 * Feeds a scripted sequence of observations to one checker. Each observation happens one millisecond after
 * the previous one. `violation` holds the first violation that the checker reported.
 */
export class Stream {
  violation: Violation | null = null;
  readonly #checkers: CheckerSet;
  readonly #boots = new Map<NodeId, number>();
  readonly #members = new Map<NodeId, MemberId>();
  /** For each replica, the latest configuration written to or recovered from its log. */
  readonly #configurations = new Map<NodeId, Configuration>();
  #atMs = 0;
  #sequence = 0;

  readonly #rots: boolean;

  /**
   * @param options.rots - If true, each observation is preceded by bit rot on that replica's disk, in data
   *   that is never read.
   */
  constructor(checker: Checker, options: { readonly rots?: boolean } = {}) {
    this.#checkers = new CheckerSet([checker]);
    this.#rots = options.rots ?? false;
  }

  /**
   * Reports that a replica opened its storage.
   *
   * @param given.log - The terms of the recovered entries, starting after the floor (compaction point) or at
   *   entry 1.
   * @param given.as - The replica's id if it differs from the machine's, as it does for a copied disk.
   */
  opened(
    machine: NodeId,
    given: {
      as?: NodeId;
      floor?: LogFloor;
      /** The recovered configuration entries. Default: entry 1, if the log holds it. */
      configurations?: readonly ConfigurationEntry[];
      term?: Term;
      vote?: NodeId | null;
      log?: readonly Term[];
      applied?: Index;
      boot?: number;
      incarnation?: string;
      /** Whether the replica has quarantined its earlier storage. */
      quarantined?: boolean;
      /** The `missing` field of the recovered hard state. */
      missing?: MissingEntries;
      damage?: Omit<LogDamage, 'report'>;
      /** The holes that a snapshot covers. */
      covered?: CoveredDamage['holes'];
      snapshot?: SnapshotMeta;
    } = {},
  ): this {
    const { as: id = machine, term = 0, vote = null, log = [], applied = 0 } = given;
    const { incarnation = memberOf(id).incarnation, floor = { index: 0, term: 0, configuration: null } } =
      given;
    const { missing, damage, covered } = given;
    const boot = given.boot ?? (this.#boots.get(machine) ?? 0) + 1;
    this.#boots.set(machine, boot);
    this.#members.set(machine, { id, incarnation });
    const runs: TermRun[] = [];
    log.forEach((entryTerm, at) => {
      const firstIndex = floor.index + at + 1;
      if (runs.at(-1)?.term !== entryTerm) runs.push({ term: entryTerm, firstIndex });
    });
    const startsAtFirstEntry = log.length > 0 && floor.index === 0;
    const { configurations = startsAtFirstEntry ? [configured(1, log[0] ?? 1)] : [] } = given;
    const inForce = configurations.at(-1)?.configuration ?? floor.configuration;
    if (inForce) this.#configurations.set(machine, inForce);
    else this.#configurations.delete(machine);
    return this.#emit(machine, {
      kind: 'opened',
      identity: { id, incarnation, boot, clusterId: 'c1', ...(given.quarantined && { putAside }) },
      recovered: {
        hardState: hardStateOf({ term, vote, missing }),
        floor,
        lastIndex: floor.index + log.length,
        runs,
        configurations,
        damage: damage === undefined ? null : { ...damage, report: 'block 2' },
        ...(covered === undefined ? {} : { covered: { holes: covered, report: 'block 2' } }),
      },
      appliedIndex: applied,
      snapshot: given.snapshot ?? null,
    });
  }

  /** Reports that a replica issued a write to its storage. */
  wrote(
    id: NodeId,
    what: {
      term?: Term;
      vote?: NodeId | null;
      missing?: MissingEntries;
      cutFrom?: Index;
      entries?: readonly Entry[];
      floor?: LogFloor;
    },
  ): this {
    this.#sequence += 1;
    const { term, vote = null, missing, cutFrom, entries = [], floor } = what;
    const lastConfiguration = entries.findLast((entry) => entry.kind === 'configuration');
    const inForce = lastConfiguration?.configuration ?? floor?.configuration;
    if (inForce) this.#configurations.set(id, inForce);
    const write: WriteEffect = {
      kind: 'write',
      writeId: { boot: this.#boot(id), sequence: this.#sequence },
      ...(term === undefined ? {} : { hardState: hardStateOf({ term, vote, missing }) }),
      ...(cutFrom === undefined ? {} : { cutFrom }),
      entries,
      ...(floor === undefined ? {} : { floor }),
    };
    return this.#emit(id, { kind: 'write', write });
  }

  /** Reports that all of the replica's writes so far are durable. */
  persisted(id: NodeId): this {
    return this.#emit(id, {
      kind: 'persisted',
      writeId: { boot: this.#boot(id), sequence: this.#sequence },
    });
  }

  wroteDurably(id: NodeId, what: Parameters<Stream['wrote']>[1]): this {
    return this.wrote(id, what).persisted(id);
  }

  step(id: NodeId, given: StepState): this {
    const {
      role = 'follower',
      term,
      vote = null,
      commit = 0,
      applied = 0,
      missing,
      nearlyFull = false,
      configuration = this.#configurations.get(id) ?? emptyConfiguration,
      before,
    } = given;
    const inForce = before === undefined ? [configuration] : [before, configuration];
    // Fields that no checker reads are omitted, so that these tests do not depend on the core's internals.
    const state: Partial<RaftState> = {
      self: { ...this.#member(id), boot: this.#boot(id) },
      role,
      hardState: hardStateOf({ term, vote, missing }),
      commitIndex: commit,
      appliedIndex: applied,
      stall: { ...noStall, diskNearlyFull: nearlyFull },
      configurations: inForce.map((one) => ({ index: Number.parseInt(one.id, 10), configuration: one })),
    };
    return this.#emit(id, { kind: 'step', state: state as RaftState });
  }

  sent(from: NodeId, to: NodeId, message: Message): this {
    return this.#emit(from, {
      kind: 'sent',
      envelope: {
        clusterId: 'c1',
        group: 'main',
        from: { ...this.#member(from), boot: this.#boot(from) },
        to: memberOf(to),
        message,
      },
    });
  }

  received(to: NodeId, from: NodeId, message: Message): this {
    return this.#emit(to, {
      kind: 'received',
      envelope: {
        clusterId: 'c1',
        group: 'main',
        from: { ...this.#member(from), boot: this.#boot(from) },
        to: this.#member(to),
        message,
      },
    });
  }

  snapshotStored(id: NodeId, meta: SnapshotMeta, origin: 'taken' | 'received' = 'taken'): this {
    return this.#emit(id, { kind: 'snapshot-stored', meta, origin });
  }

  restored(id: NodeId, meta: SnapshotMeta): this {
    return this.#emit(id, { kind: 'restored', meta });
  }

  compacted(id: NodeId, index: Index): this {
    return this.#emit(id, { kind: 'raft-event', event: { kind: 'log-compacted', index } });
  }

  applied(id: NodeId, ...entries: readonly Entry[]): this {
    for (const entry of entries) this.#emit(id, { kind: 'applied', entry, result: null });
    return this;
  }

  becameLeader(id: NodeId, term: Term): this {
    const event = { kind: 'role-changed', term, role: 'leader', reason: 'elected' } as const;
    return this.#emit(id, { kind: 'raft-event', event });
  }

  /** Reports that a replica's commit index advanced. */
  committed(id: NodeId, term: Term, commitIndex: Index): this {
    return this.#emit(id, { kind: 'raft-event', event: { kind: 'commit-advanced', term, commitIndex } });
  }

  repaired(id: NodeId, from: Index, to: Index): this {
    return this.#emit(id, { kind: 'raft-event', event: { kind: 'log-repaired', from, to } });
  }

  rotted(id: NodeId, what: RotTarget = 'blocks'): this {
    return this.#observe({ replica: id, kind: 'rotted', what, places: 1 });
  }

  writeFailed(id: NodeId): this {
    return this.#emit(id, { kind: 'write-failed', error: new Error('ENOSPC') });
  }

  stopped(id: NodeId): this {
    return this.#emit(id, { kind: 'stopped', error: null });
  }

  crashed(id: NodeId): this {
    return this.#observe({ replica: id, kind: 'crashed', power: true });
  }

  /** Reports that a disk was wiped. The replica must have crashed first. */
  wiped(id: NodeId): this {
    return this.#observe({ replica: id, kind: 'wiped' });
  }

  /** Reports that a disk was rolled back. The replica must have crashed first. */
  rolledBack(id: NodeId): this {
    return this.#observe({ replica: id, kind: 'rolled-back' });
  }

  finish(): this {
    this.#atMs += 1;
    this.violation ??= this.#checkers.finish(this.#atMs);
    return this;
  }

  #emit(replica: NodeId, observation: Observation): this {
    return this.#observe({ replica, kind: 'replica', observation });
  }

  #observe(world: WithoutTime<WorldObservation>): this {
    if (this.#rots && world.kind !== 'rotted') this.rotted(world.replica);
    this.#atMs += 1;
    this.violation ??= this.#checkers.observe({ atMs: this.#atMs, ...world });
    return this;
  }

  #boot(id: NodeId): number {
    return this.#boots.get(id) ?? 1;
  }

  #member(machine: NodeId): MemberId {
    return this.#members.get(machine) ?? memberOf(machine);
  }
}

function hardStateOf({
  term,
  vote,
  missing,
}: {
  readonly term: Term;
  readonly vote: NodeId | null;
  readonly missing: MissingEntries | undefined;
}): HardState {
  const votedFor = vote === null ? null : memberOf(vote);
  return missing === undefined ? { term, votedFor } : { term, votedFor, missing };
}

type WithoutTime<One> = One extends unknown ? Omit<One, 'atMs'> : never;
