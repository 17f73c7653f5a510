import type { Effect, HardState, WriteEffect } from '../../../src/raft/effect.ts';
import type { ClusterId, NodeId, ReplicaId } from '../../../src/raft/identity.ts';
import { type Entry, runsOf } from '../../../src/raft/log/entry.ts';
import type { Member } from '../../../src/raft/membership/configuration.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import { defaultRaftOptions, type RandomSource } from '../../../src/raft/options.ts';
import { Raft } from '../../../src/raft/raft.ts';

export const clusterId: ClusterId = '0123456789abcdef';

/** The state of a replica that survives a crash. */
interface Disk {
  boot: number;
  hardState: HardState;
  readonly entries: Entry[];
}

/**
 * One replica in the playground: the production Raft core on a simulated disk that completes every write
 * immediately, so that the user never has to step through disk writes. To simulate slow or faulty disks, use
 * `kontiki run` instead.
 */
export class Replica {
  readonly id: NodeId;
  readonly #disk: Disk;
  readonly #random: RandomSource;
  /** The replica's Raft core, or null while the replica is down. */
  #core: Raft | null = null;

  constructor(id: NodeId, initial: Pick<Disk, 'hardState' | 'entries'>, random: RandomSource) {
    this.id = id;
    this.#disk = { boot: 0, hardState: initial.hardState, entries: [...initial.entries] };
    this.#random = random;
  }

  get core(): Raft | null {
    return this.#core;
  }

  /** The replica's log, which is available even while the replica is down. */
  get entries(): readonly Entry[] {
    return this.#disk.entries;
  }

  get hardState(): HardState {
    return this.#disk.hardState;
  }

  start(now: number): void {
    const { hardState, entries } = this.#disk;
    this.#disk.boot += 1;
    const self: ReplicaId = { ...identityOf(this.id), boot: this.#disk.boot };
    this.#core = new Raft(
      {
        self,
        group: 'main',
        clusterId,
        options: defaultRaftOptions,
        now,
        recovered: {
          hardState,
          floor: { index: 0, term: 0, configuration: null },
          lastIndex: entries.length,
          runs: runsOf(entries),
          configurations: entries.filter((entry) => entry.kind === 'configuration'),
        },
        snapshot: null,
        appliedIndex: 0,
      },
      this.#random,
    );
  }

  crash(): void {
    this.#core = null;
  }

  /**
   * Performs the effects that the Raft core has requested, such as sending messages and writing to disk,
   * until none are left. Returns the effects performed.
   */
  drain(now: number, send: (envelope: Envelope) => void): Effect[] {
    const done: Effect[] = [];
    if (this.#core === null) return done;
    for (let effects = this.#core.takeEffects(); effects.length > 0; effects = this.#core.takeEffects()) {
      for (const effect of effects) {
        if (effect.kind === 'send') send(effect.envelope);
        else this.#perform(this.#core, now, effect);
        done.push(effect);
      }
    }
    return done;
  }

  #perform(core: Raft, now: number, effect: Exclude<Effect, { kind: 'send' }>): void {
    switch (effect.kind) {
      case 'write':
        this.#write(effect);
        core.persisted(now, effect.writeId);
        break;
      case 'apply':
        core.applied(now, effect.to);
        break;
      case 'load':
        core.loaded(now, effect.loadId, this.#disk.entries.slice(effect.from - 1, effect.to));
        break;
      case 'event':
        break;
      default:
        // The playground has no damaged logs, failing disks, snapshots or reads, so no other effect can
        // occur.
        throw new Error(`unexpected effect in the playground: ${effect.kind}`);
    }
  }

  #write({ hardState, cutFrom, entries }: WriteEffect): void {
    if (hardState !== undefined) this.#disk.hardState = hardState;
    if (cutFrom !== undefined) this.#disk.entries.length = cutFrom - 1;
    this.#disk.entries.push(...entries);
  }
}

export function identityOf(id: NodeId): Member {
  return { id, incarnation: `${id}-disk`, address: id };
}
