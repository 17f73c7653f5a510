import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { ownCopy } from '../../platform/bytes/own-copy.ts';
import { readIntegerLE } from '../../platform/bytes/read-integer.ts';
import { type Steps, sortInSteps } from '../../platform/steps.ts';
import { EVENT_TABLE, type StreamSettings } from '../../storage/time-record.ts';
import type { LibraryTable, Row, RowListener } from '../base/library-table.ts';
import type { StreamOptions } from '../base/timed-hooks.ts';
import {
  bytesOf,
  defaultHistoryLimits,
  EventHistory,
  type HistoryContent,
  type StoredEvent,
} from './event-history.ts';

/**
 * The library table of all event histories. Lengths are little-endian unsigned integers, other numbers are
 * doubles, and keys are UTF-8.
 *
 *     a row per stream, keyed by its name:       historyEvents 8, historyBytes 8, compacted sequence 8
 *     a row per event, keyed "stream/sequence":  number of keys 4, for each key: length 4, key; then the event
 *
 * During a rolling upgrade, the replicas' code may declare different streams and limits. The rows therefore depend
 * only on the log: the limits come from the leader's time record, and a stream has no row until it is used.
 */
export class EventTable implements LibraryTable {
  readonly number = EVENT_TABLE;
  /** The streams and limits that this replica's code declares. */
  readonly declared: readonly StreamSettings[];
  readonly #declared = new Map<string, EventHistory>();
  /** The streams that have rows. */
  readonly #stored = new Map<string, EventHistory>();
  #onChanged: RowListener | null = null;

  constructor(streams: { readonly [stream: string]: StreamOptions }) {
    this.declared = Object.entries(streams).map(([name, options]) => [
      name,
      options.historyEvents ?? defaultHistoryLimits.historyEvents,
      options.historyBytes ?? defaultHistoryLimits.historyBytes,
    ]);
    for (const [name] of this.declared) this.#declared.set(name, new EventHistory());
  }

  /** Returns the history of a stream, or null if the state machine does not declare it. */
  history(stream: string): EventHistory | null {
    return this.#declared.get(stream) ?? null;
  }

  /** Like `history`, for a stream that only the leader's code may declare. An event must follow. */
  historyOrUndeclared(stream: string): EventHistory {
    return this.#stored.getOrInsertComputed(stream, () => this.#declared.get(stream) ?? new EventHistory());
  }

  /** The size of the retained events in all streams. */
  get bytes(): number {
    let total = 0;
    for (const { bytes } of this.#stored.values()) total += bytes;
    return total;
  }

  get hasDeclaredLimits(): boolean {
    return this.declared.every(([name, historyEvents, historyBytes]) => {
      const limits = this.#stored.get(name)?.limits;
      return limits?.historyEvents === historyEvents && limits.historyBytes === historyBytes;
    });
  }

  setLimits(streams: readonly StreamSettings[]): void {
    for (const [name, historyEvents, historyBytes] of streams) {
      const history = this.historyOrUndeclared(name);
      history.setLimits({ historyEvents, historyBytes }, this.#deleterFor(name));
      this.#onChanged?.(...streamRow(name, history));
    }
  }

  append(stream: string, event: StoredEvent): void {
    const history = this.historyOrUndeclared(stream);
    history.append(event, this.#deleterFor(stream));
    this.#onChanged?.(...eventRow(stream, event));
    this.#onChanged?.(...streamRow(stream, history));
  }

  freeze(): Iterable<Row> {
    return rowsOf(Array.from(this.#stored, ([name, history]) => [name, history.content()]));
  }

  *load(rows: Iterable<Row>): Steps {
    const streams: Row[] = [];
    const events = new Map<string, StoredEvent[]>();
    const sizes = new Map<string, number>();
    for (const [key, bytes] of rows) {
      const [name = '', sequence] = key.split('/');
      if (!events.has(name)) events.set(name, []);
      if (sequence === undefined) streams.push([name, bytes]);
      else {
        const event = parseEvent(Number(sequence), bufferOf(bytes));
        events.get(name)?.push(event);
        sizes.set(name, (sizes.get(name) ?? 0) + bytesOf(event));
      }
      yield;
    }
    const contents = new Map<string, HistoryContent>();
    for (const [name, bytes] of streams) {
      contents.set(name, {
        limits: { historyEvents: readIntegerLE(bytes, 0), historyBytes: readIntegerLE(bytes, 8) },
        compactedSequence: readIntegerLE(bytes, 16),
        events: yield* sortInSteps(events.get(name) ?? [], (a, b) => a.sequence - b.sequence),
      });
    }
    this.#stored.clear();
    for (const [name, content] of contents) this.historyOrUndeclared(name).restore(content, sizes.get(name));
    for (const [name, history] of this.#declared)
      if (!contents.has(name))
        history.restore({ limits: defaultHistoryLimits, compactedSequence: 0, events: [] });
  }

  track(onChanged: RowListener): void {
    this.#onChanged = onChanged;
  }

  #deleterFor(stream: string): ((event: StoredEvent) => void) | undefined {
    const onChanged = this.#onChanged;
    return onChanged === null ? undefined : ({ sequence }) => onChanged(`${stream}/${sequence}`, null);
  }
}

function* rowsOf(streams: readonly (readonly [string, HistoryContent])[]): Generator<Row> {
  for (const [name, content] of streams) {
    yield streamRow(name, content);
    for (const event of content.events) yield eventRow(name, event);
  }
}

function streamRow(name: string, { limits, compactedSequence }: Omit<HistoryContent, 'events'>): Row {
  const bytes = Buffer.allocUnsafe(24);
  bytes.writeDoubleLE(limits.historyEvents, 0);
  bytes.writeDoubleLE(limits.historyBytes, 8);
  bytes.writeDoubleLE(compactedSequence, 16);
  return [name, bytes];
}

function eventRow(stream: string, { sequence, keys, bytes: event }: StoredEvent): Row {
  const bytes = Buffer.allocUnsafe(
    keys.reduce((sum, key) => sum + 4 + Buffer.byteLength(key), 4 + event.length),
  );
  let at = bytes.writeUInt32LE(keys.length, 0);
  for (const key of keys) {
    const length = bytes.write(key, at + 4);
    at = bytes.writeUInt32LE(length, at) + length;
  }
  bytes.set(event, at);
  return [`${stream}/${sequence}`, bytes];
}

function parseEvent(sequence: number, bytes: Buffer): StoredEvent {
  const keys: string[] = [];
  let at = 4;
  for (let left = bytes.readUInt32LE(0); left > 0; left -= 1) {
    const end = at + 4 + bytes.readUInt32LE(at);
    keys.push(bytes.toString('utf8', at + 4, end));
    at = end;
  }
  return { sequence, keys, bytes: ownCopy(bytes.subarray(at)) };
}
