import type { LogFloor, LogStorage, WriteRequest } from '../../src/storage/index.ts';

/** A helper that writes command entries, all in term 1, directly to the log storage of one group. */
export class StorageLog {
  readonly #log: LogStorage;
  readonly #commands: readonly Uint8Array[];
  #sequence = 0;
  #lastIndex = 0;

  private constructor(log: LogStorage, commands: readonly Uint8Array[]) {
    this.#log = log;
    this.#commands = commands;
  }

  static async begin(log: LogStorage, commands: readonly Uint8Array[]): Promise<StorageLog> {
    const created = new StorageLog(log, commands);
    const hardState = { term: 1, votedFor: null };
    await log.write({ writeId: created.#nextId(), hardState, entries: [] });
    return created;
  }

  /**
   * Builds a request for the next `count` commands, without writing it. Write requests in the order they were
   * built.
   */
  request(count: number): WriteRequest {
    const next = this.#lastIndex + 1;
    const { length } = this.#commands;
    return this.requestOf(
      Array.from({ length: count }, (_, at) => this.#commands[(next + at) % length] ?? new Uint8Array(0)),
    );
  }

  /** Builds a request that appends the given commands, without writing it. */
  requestOf(commands: readonly Uint8Array[]): WriteRequest {
    const entries = commands.map((payload) => {
      this.#lastIndex += 1;
      return { kind: 'command', index: this.#lastIndex, term: 1, payload } as const;
    });
    return { writeId: this.#nextId(), entries };
  }

  /** Builds a request that compacts the log by advancing its compaction point to `floor`. */
  requestFloor(floor: LogFloor): WriteRequest {
    return { writeId: this.#nextId(), entries: [], floor };
  }

  /** Writes the request and resolves once it is durable. */
  write(request: WriteRequest): Promise<void> {
    return this.#log.write(request);
  }

  #nextId(): WriteRequest['writeId'] {
    this.#sequence += 1;
    return { boot: 1, sequence: this.#sequence };
  }
}
