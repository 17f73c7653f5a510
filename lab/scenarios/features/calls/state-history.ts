import type { Index } from '../../../../src/raft/log/entry.ts';
import { appliedCommand } from '../../../worlds/checkers/applied-command.ts';
import type { WorldObservation } from '../../../worlds/checkers/checker.ts';
import { isKvCommand, isRefused } from '../../../worlds/workload/kv.ts';

/** A value that a key had from the log entry at `index` on. */
export interface Version {
  readonly index: Index;
  readonly value: number | null;
  /** When the first replica applied the entry. */
  readonly appliedAtMs: number;
}

const ABSENT: Version = { index: 0, value: null, appliedAtMs: 0 };

/**
 * The contents of the key-value map at every log index, computed from the commands that the replicas applied.
 * Local reads and backups are compared with it.
 */
export class StateHistory {
  readonly #decode: (payload: Uint8Array) => unknown;
  readonly #versions = new Map<string, Version[]>();
  #lastIndex: Index = 0;

  constructor(decode: (payload: Uint8Array) => unknown) {
    this.#decode = decode;
  }

  observe(world: WorldObservation): void {
    if (world.kind !== 'replica' || world.observation.kind !== 'applied') return;
    const { index } = world.observation.entry;
    // A snapshot covers only entries that some replica has applied, so each index is first seen in order.
    if (index <= this.#lastIndex) return;
    this.#lastIndex = index;
    const payload = appliedCommand(world.observation);
    const command = payload === null ? null : this.#decode(payload);
    if (!isKvCommand(command) || isRefused(command)) return;
    const versions = this.#versions.get(command.key) ?? [ABSENT];
    if (command.kind === 'cas' && versions.at(-1)?.value !== command.expected) return;
    versions.push({ index, value: command.value, appliedAtMs: world.atMs });
    this.#versions.set(command.key, versions);
  }

  /** Returns the version of a key that has this value, with its successor, or null if it never had the value. */
  find(
    key: string,
    value: number | null,
  ): { readonly version: Version; readonly next: Version | null } | null {
    const versions = this.#versions.get(key) ?? [ABSENT];
    const at = versions.findLastIndex((one) => one.value === value);
    const version = versions[at];
    return version === undefined ? null : { version, next: versions[at + 1] ?? null };
  }

  /** Returns the keys and their values after the entry at `index`. */
  contentsAt(index: Index): Map<string, number> {
    const contents = new Map<string, number>();
    for (const [key, versions] of this.#versions) {
      const value = versions.findLast((one) => one.index <= index)?.value ?? null;
      if (value !== null) contents.set(key, value);
    }
    return contents;
  }
}
