import type { VersionRange } from '../../../../src/common/status/node-status.ts';
import {
  type ApplyMeta,
  hooks,
  type Migration,
  type RestoreMeta,
  type StateMachineHooks,
  type TimedMeta,
} from '../../../../src/node/base/state-machine.ts';
import { isChosen } from '../../../worlds/workload/digest.ts';
import type { KvResult } from '../../../worlds/workload/history.ts';
import { type KvCommand, type KvQuery, KvStateMachine, READ_ONLY_KEY } from '../../../worlds/workload/kv.ts';
import type { KvSnapshot } from '../../../worlds/workload/kv-snapshot.ts';
import type { KvTimers } from './kv-timers.ts';

/** A change that was made to a state from outside. Snapshots carry it to other replicas. */
export interface Corruption {
  /** Equal numbers mean equal changes. */
  readonly id: number;
  /** Whether the state machine accepts probes, which an intact one refuses. */
  readonly acceptsProbes: boolean;
}

export const intact: Corruption = { id: 0, acceptsProbes: false };

/** The whole state of a `VersionedKv` except the map's contents and its corruption. */
export interface VersionedHeader extends Omit<KvSnapshot, 'values'> {
  readonly version?: number | undefined;
  readonly acceptedTimers?: number | undefined;
}

/** A migration that has a trial, and that may fail. */
export interface TriedMigration {
  readonly failsPerMille: number;
  /** Called before each step of a migration or a trial, with a text that differs between any two states. */
  readonly onStep: (migration: Migration, state: string) => void;
  /** Called when the library reads the state. */
  readonly onRead: (call: string) => void;
}

export interface VersionedKvOptions {
  /** Code with only version 1 declares no versions, like a program that predates its first upgrade. */
  readonly versions: VersionRange;
  readonly hasDigest: boolean;
  readonly migration: TriedMigration | undefined;
  readonly timers: KvTimers | undefined;
  /** Called when the library passes a version that is not that of the state. */
  readonly onWrongVersion: (message: string) => void;
  readonly onQuery: () => void;
  /** If present, the state machine asks for stamps, and passes on the `meta` of each command. */
  readonly onStamp?: ((meta: ApplyMeta) => void) | undefined;
}

/** Returns a command that only a corrupted state machine accepts. No client writes a negative value. */
export function probeCommand(number: number): KvCommand {
  return { kind: 'write', key: READ_ONLY_KEY, value: -2 - number };
}

/**
 * The key-value map with hooks. Its version, corruption and count of timers are stored beside the keys, in the header
 * line of a snapshot. None of them changes what clients see, so their history is checked as in any other run.
 */
export class VersionedKv extends KvStateMachine {
  readonly [hooks]: StateMachineHooks;
  readonly versions: VersionRange;
  /** The version of the state, which only `migrate` and `restore` change. */
  version: number;
  corruption = intact;
  readonly timers: KvTimers | undefined;
  readonly #options: VersionedKvOptions;

  constructor(options: VersionedKvOptions) {
    super();
    const { versions, hasDigest, migration, timers } = options;
    this.#options = options;
    this.versions = versions;
    this.version = versions.min;
    this.timers = timers;
    this[hooks] = {
      ...(versions.max > 1 ? { versions, migrate: (step) => this.#migrate(step) } : {}),
      ...(versions.max > 1 && migration && { tryMigrate: (steps) => this.#tryMigrate(steps) }),
      ...(hasDigest ? { digest: () => this.#digest() } : {}),
      ...(options.onStamp && { stamps: { mode: 'optional' as const } }),
      ...(timers && { timers, events: timers.events }),
    };
  }

  override get header(): VersionedHeader {
    return { ...super.header, version: this.version, acceptedTimers: this.timers?.accepted };
  }

  /** Takes on the parts of a header that the plain map lacks. */
  loadHeader({ version = this.versions.min, acceptedTimers = 0 }: VersionedHeader): void {
    this.version = version;
    if (this.timers !== undefined) this.timers.accepted = acceptedTimers;
  }

  /**
   * Checks one step of a migration, or of its trial, on the state with this header.
   *
   * @throws Error if the step fails on that state.
   */
  checkStep(
    migration: Migration,
    { high, low, acceptedTimers = 0, version = this.versions.min }: VersionedHeader,
  ): void {
    const { from, to, index } = migration;
    const state = [high, low, acceptedTimers].join();
    this.#expectVersion(`migrate() at entry ${index}`, from, version);
    this.#expectVersion(`the target of migrate() at entry ${index}`, to, version + 1);
    this.#options.migration?.onStep(migration, state);
    if (isChosen(`${to} ${state}`, this.#options.migration?.failsPerMille ?? 0))
      throw new Error(`the data cannot be converted to version ${to}`);
  }

  override apply(command: KvCommand, meta: ApplyMeta): KvResult {
    this.#expectVersion(`apply() of entry ${meta.index}`, meta.version ?? 1);
    this.#options.onStamp?.(meta);
    try {
      const result = super.apply(command, meta);
      this.timers?.afterCommand(meta as TimedMeta);
      return result;
    } catch (error) {
      const isProbe = command.key === READ_ONLY_KEY && command.value < 0;
      if (isProbe && this.corruption.acceptsProbes) return { kind: 'write', index: meta.index };
      throw error;
    }
  }

  override query(query: KvQuery): KvResult {
    this.#options.onQuery();
    this.#options.migration?.onRead('query()');
    return super.query(query);
  }

  override snapshot(): Iterable<Uint8Array> {
    this.#options.migration?.onRead('snapshot()');
    const [line = new Uint8Array(), ...rest] = super.snapshot();
    const { header, corruption } = this;
    return [Buffer.from(`${JSON.stringify({ ...parseHeader(line), ...header, corruption })}\n`), ...rest];
  }

  override async restore(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): Promise<void> {
    const read: Uint8Array[] = [];
    async function* recorded(): AsyncGenerator<Uint8Array> {
      for await (const chunk of chunks) {
        read.push(Buffer.from(chunk));
        yield chunk;
      }
    }
    await super.restore(recorded());
    const header = parseHeader(Buffer.concat(read));
    this.loadHeader(header);
    this.corruption = header.corruption;
    this.#expectVersion('restore()', meta?.version ?? 1);
  }

  #digest(): string {
    this.#options.migration?.onRead('digest()');
    return [this.digest, this.content, this.corruption.id, this.timers?.accepted].join();
  }

  #migrate(migration: Migration): void {
    this.checkStep(migration, this.header);
    this.version += 1;
  }

  #tryMigrate(steps: Migration): void {
    for (let from = steps.from, { version } = this; from < steps.to; from += 1, version += 1)
      this.checkStep({ ...steps, from, to: from + 1 }, { ...this.header, version });
  }

  #expectVersion(call: string, version: number, actual = this.version): void {
    if (version !== actual)
      this.#options.onWrongVersion(`${call} got version ${version}, but the state has version ${actual}`);
  }
}

function parseHeader(bytes: Uint8Array): VersionedHeader & Pick<VersionedKv, 'corruption'> {
  return JSON.parse(Buffer.from(bytes).toString().split('\n', 1).join());
}
