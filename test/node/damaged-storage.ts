import type { ConfigurationEntry, Entry, TermRun } from '../../src/raft/log/entry.ts';
import { encodeEntryPayload } from '../../src/raft/log/entry-codec.ts';
import type { LogHole, LogStorage, RecoveredLog, WriteRequest } from '../../src/storage/contract.ts';
import { StorageFailed } from '../../src/storage/errors.ts';
import { memoryStorage, type Storage } from '../../src/storage/index.ts';
import { wrapInstance } from './wrap-instance.ts';

interface Range {
  readonly from: number;
  readonly to: number;
}

/**
 * An in-memory storage that can lose log entries. From the next `open`, the lost entries appear as holes or
 * as a missing tail, until they are repaired or overwritten. The entries are only hidden, so the storage can
 * verify that a repair supplies exactly the lost entries.
 */
export class DamagedStorage implements Storage {
  readonly #storage = memoryStorage();
  /** The lost ranges, sorted and disjoint. */
  #hidden: Range[] = [];

  /** Loses these ranges of entries, starting with the next `open`. */
  lose(...ranges: Range[]): void {
    this.#hidden = [...this.#hidden, ...ranges].sort((a, b) => a.from - b.from);
  }

  /**
   * Loses the tail of the log from index `from`, starting with the next `open`. The original length is then
   * unknown.
   */
  loseEnd(from: number): void {
    this.lose({ from, to: Number.POSITIVE_INFINITY });
  }

  async open(request: Parameters<Storage['open']>[0]): ReturnType<Storage['open']> {
    return wrapInstance(await this.#storage.open(request), {
      log: async (log) => ({
        recovered: await this.#recover(log, log.recovered),
        read: (range) => this.#read(log, range),
        termAt: (index) => (this.#isHidden(index) ? null : log.termAt(index)),
        repair: (entries) => this.#repair(log, entries),
        write: (write) => this.#write(log, write),
      }),
    });
  }

  #isHidden(index: number): boolean {
    return this.#hidden.some(({ from, to }) => from <= index && index <= to);
  }

  async #recover(log: LogStorage, intact: RecoveredLog): Promise<RecoveredLog> {
    const first = this.#hidden[0];
    if (first === undefined) return intact;
    const lastIndex = first.from - 1;
    const end = { index: intact.lastIndex, term: log.termAt(intact.lastIndex) ?? 0 };
    const endIsLost = this.#hidden.at(-1)?.to === Number.POSITIVE_INFINITY;
    return {
      ...intact,
      lastIndex,
      runs: intact.runs.filter(({ firstIndex }) => firstIndex <= lastIndex),
      configurations: intact.configurations.filter(({ index }) => index <= lastIndex),
      damage: {
        holes: endIsLost ? [] : this.#hidden.map((range) => holeOf(log, range, end.index)),
        end: endIsLost ? null : end,
        report: `lost ${this.#hidden.map(({ from, to }) => `${from}..${to}`).join(', ')}`,
      },
    };
  }

  async #read(log: LogStorage, range: Parameters<LogStorage['read']>[0]): Promise<Entry[]> {
    const hit = this.#hidden.find(({ from, to }) => from <= range.to && range.from <= to);
    if (hit !== undefined) throw new StorageFailed(`entries ${hit.from} to ${hit.to} are damaged`);
    return log.read(range);
  }

  async #repair(log: LogStorage, entries: readonly Entry[]): Promise<RecoveredLog | null> {
    const [first, last] = [entries[0], entries.at(-1)];
    const hole = this.#hidden.find(({ to }) => to === last?.index);
    if (hole === undefined || first === undefined || last === undefined) return null;
    const lost = await log.read({ from: first.index, to: last.index, bytesMax: Number.MAX_SAFE_INTEGER });
    const isLost = entries.length === lost.length && entries.every((entry, at) => isSame(entry, lost[at]));
    if (!isLost) throw new Error('the repair entries differ from the lost entries');
    const left = first.index === hole.from ? [] : [{ from: hole.from, to: first.index - 1 }];
    this.#hidden = this.#hidden.flatMap((range) => (range === hole ? left : [range]));
    return this.#recover(log, await intactLogOf(log));
  }

  /** A write that starts at or before a hole discards the hole and everything after it. */
  async #write(log: LogStorage, request: WriteRequest): Promise<void> {
    const from = request.cutFrom ?? request.entries[0]?.index;
    if (from === undefined || !this.#hidden.some((range) => from <= range.to)) return log.write(request);
    this.#hidden = this.#hidden.filter((range) => range.to < from);
    return log.write({ ...request, cutFrom: from });
  }
}

function holeOf(log: LogStorage, { from, to }: Range, lastIndex: number): LogHole {
  const index = Math.min(to + 1, lastIndex);
  return { from, to, anchor: { index, term: log.termAt(index) ?? 0 } };
}

function isSame(a: Entry, b: Entry | undefined): boolean {
  if (b === undefined || a.index !== b.index || a.term !== b.term || a.kind !== b.kind) return false;
  return Buffer.compare(encodeEntryPayload(a), encodeEntryPayload(b)) === 0;
}

/** Returns what opening the undamaged log would recover now. */
async function intactLogOf(log: LogStorage): Promise<RecoveredLog> {
  const { hardState, floor } = log.recovered;
  const entries: Entry[] = [];
  let to = floor.index;
  while (log.termAt(to + 1) !== null) to += 1;
  if (to > floor.index) {
    entries.push(...(await log.read({ from: floor.index + 1, to, bytesMax: Number.MAX_SAFE_INTEGER })));
  }
  const runs: TermRun[] = [];
  for (const { term, index } of entries) {
    if (runs.at(-1)?.term !== term) runs.push({ term, firstIndex: index });
  }
  const configurations = entries.filter(
    (entry): entry is ConfigurationEntry => entry.kind === 'configuration',
  );
  return { hardState, floor, lastIndex: to, runs, configurations, damage: null };
}
