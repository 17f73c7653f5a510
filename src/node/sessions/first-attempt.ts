import type { CommandCodec } from '../../common/codec/command-codec.ts';
import { isSameValue } from '../../common/codec/same-value.ts';
import { weightOfEncoded } from '../../common/codec/weight.ts';
import type { WeightLimit } from '../../common/requests/weight-limit.ts';
import { parseSessionRecord } from '../../common/sessions/session-record.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Entry, Index } from '../../raft/log/entry.ts';
import { cachedEntry } from '../../raft/log/log.ts';
import type { ReplicaHandle } from '../base/replica-handle.ts';

/**
 * The timeout for reading a session command's first attempt from the log, to compare it with a retry. The
 * disk may hang; if the read times out, the retry is assumed to be the same command.
 */
const READ_TIMEOUT_MS = 1_000;

export interface FirstAttemptParts {
  readonly clock: Clock;
  readonly replica: ReplicaHandle;
  readonly commandWeights: WeightLimit | null;
  readonly plugin: { isSubstitute?(logged: unknown, command: unknown): boolean } | undefined;
}

/**
 * Distinguishes a retry from a different command that uses the same sequence number. Two clients that hold
 * the same session both continue from the same number, and the second would mistake the first one's result
 * for its own. The session table stores only results, so the command is compared with the entry that executed
 * the first attempt, as long as the log still has that entry.
 */
export class FirstAttempts {
  readonly #parts: FirstAttemptParts;
  readonly #codec: CommandCodec<unknown>;

  constructor(parts: FirstAttemptParts, codec: CommandCodec<unknown>) {
    this.#parts = parts;
    this.#codec = codec;
  }

  /**
   * Whether the entry at `index` executed a command other than `command`. False if the entry cannot be read, or
   * both together exceed the weight limit.
   */
  async isDifferentCommand(index: Index, command: Uint8Array): Promise<boolean> {
    const entry = await this.#entry(index);
    const record = entry?.kind === 'session' ? parseSessionRecord(entry.payload) : null;
    if (record?.kind !== 'command' || Buffer.compare(record.command, command) === 0) return false;
    try {
      if (!this.#fitTogether(record.command, command)) return false;
      // Compare the decoded values, because another release of the program may encode the same command
      // differently.
      const first = this.#codec.decode(record.command);
      const retry = this.#codec.decode(command);
      return !this.#parts.plugin?.isSubstitute?.(first, retry) && !isSameValue(this.#codec, first, retry);
    } catch {
      return true;
    }
  }

  #fitTogether(first: Uint8Array, retry: Uint8Array): boolean {
    const max = this.#parts.commandWeights?.maxOf('command');
    return max === undefined || weightOfEncoded(first) + weightOfEncoded(retry) <= max;
  }

  async #entry(index: Index): Promise<Entry | undefined> {
    const { boot } = this.#parts.replica;
    if (boot === null) return undefined;
    const cached = cachedEntry(boot.core.state.log, index);
    if (cached !== undefined) return cached;
    return new Promise((resolve) => {
      const timer = this.#parts.clock.setTimer(READ_TIMEOUT_MS, () => resolve(undefined));
      const finish = (entry?: Entry): void => {
        this.#parts.clock.clearTimer(timer);
        resolve(entry);
      };
      boot.log.read({ from: index, to: index, bytesMax: 1 }).then(
        ([entry]) => finish(entry),
        () => finish(),
      );
    });
  }
}
