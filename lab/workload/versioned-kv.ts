import {
  type ApplyMeta,
  hooks,
  type Migration,
  type RestoreMeta,
  type StateMachineHooks,
  type VersionRange,
} from '../../src/node/state-machine.ts';
import type { KvResult } from './history.ts';
import { type KvCommand, type KvQuery, KvStateMachine, READ_ONLY_KEY } from './kv.ts';

/** A change that was made to a state from outside. Snapshots carry it to other replicas. */
export interface Corruption {
  /** Equal numbers mean equal changes. */
  readonly id: number;
  /** Whether the state machine accepts probes, which an intact one refuses. */
  readonly acceptsProbes: boolean;
}

export const intact: Corruption = { id: 0, acceptsProbes: false };

export interface VersionedKvOptions {
  /** Code with only version 1 declares no versions, like a program that predates its first upgrade. */
  readonly versions: VersionRange;
  readonly hasDigest: boolean;
  /** Called when the library passes a version that is not that of the state. */
  readonly onWrongVersion: (message: string) => void;
  readonly onQuery: () => void;
}

/** Returns a command that only a corrupted state machine accepts. No client writes a negative value. */
export function probeCommand(number: number): KvCommand {
  return { kind: 'write', key: READ_ONLY_KEY, value: -2 - number };
}

/**
 * The key-value map with hooks. Its version and its corruption are stored beside the keys, in the header line of
 * a snapshot. Neither changes what clients see, so their history is checked as in any other run.
 */
export class VersionedKv extends KvStateMachine {
  readonly [hooks]: StateMachineHooks;
  readonly versions: VersionRange;
  /** The version of the state, which only `migrate` and `restore` change. */
  version: number;
  corruption = intact;
  readonly #options: VersionedKvOptions;

  constructor(options: VersionedKvOptions) {
    super();
    const { versions, hasDigest } = options;
    this.#options = options;
    this.versions = versions;
    this.version = versions.min;
    this[hooks] = {
      ...(versions.max > 1 ? { versions, migrate: (migration) => this.#migrate(migration) } : {}),
      ...(hasDigest ? { digest: () => [this.digest, this.content, this.corruption.id].join() } : {}),
    };
  }

  override apply(command: KvCommand, meta: ApplyMeta): KvResult {
    this.#expectVersion(`apply() of entry ${meta.index}`, meta.version ?? 1);
    try {
      return super.apply(command, meta);
    } catch (error) {
      const isProbe = command.key === READ_ONLY_KEY && command.value < 0;
      if (isProbe && this.corruption.acceptsProbes) return { kind: 'write', index: meta.index };
      throw error;
    }
  }

  override query(query: KvQuery): KvResult {
    this.#options.onQuery();
    return super.query(query);
  }

  override snapshot(): Iterable<Uint8Array> {
    const [header = new Uint8Array(), ...rest] = super.snapshot();
    const { version, corruption } = this;
    return [Buffer.from(`${JSON.stringify({ ...parseHeader(header), version, corruption })}\n`), ...rest];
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
    ({ version: this.version, corruption: this.corruption } = parseHeader(Buffer.concat(read)));
    this.#expectVersion('restore()', meta?.version ?? 1);
  }

  #migrate({ from, to, index }: Migration): void {
    this.#expectVersion(`migrate() at entry ${index}`, from);
    this.version += 1;
    this.#expectVersion(`the target of migrate() at entry ${index}`, to);
  }

  #expectVersion(call: string, version: number): void {
    if (version !== this.version)
      this.#options.onWrongVersion(
        `${call} got version ${version}, but the state has version ${this.version}`,
      );
  }
}

function parseHeader(bytes: Uint8Array): Pick<VersionedKv, 'version' | 'corruption'> {
  return JSON.parse(Buffer.from(bytes).toString().split('\n', 1).join());
}
