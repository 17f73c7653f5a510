import type { Index, Term } from '../../raft/log/entry.ts';
import { parseConfigurationValue, plainConfiguration } from '../../raft/log/entry-codec.ts';
import type { SnapshotMeta } from '../../raft/log/snapshot.ts';
import type { Report } from './comparison.ts';

/** The topic of the extension messages that compare and repair replicas. */
export const TOPIC = 'consistency';

export type ConsistencyMessage =
  | { readonly kind: 'report'; readonly report: Report; readonly wantsReply: boolean }
  /** Asks the leader to append a check entry. */
  | { readonly kind: 'check'; readonly id: string }
  | { readonly kind: 'check-appended'; readonly id: string; readonly index: Index; readonly term: Term }
  | StateRequest
  | StateAnswer
  /** The requester no longer needs the snapshot. */
  | { readonly kind: 'state-done'; readonly id: string };

/** Asks for a chunk of a snapshot that the source takes for this `id`, at `indexMin` or later. */
export interface StateRequest {
  readonly kind: 'state-request';
  readonly id: string;
  readonly indexMin: Index;
  readonly offset: number;
}

export type StateAnswer =
  | StateChunk
  /** The source is still writing the snapshot. */
  | { readonly kind: 'state-preparing'; readonly id: string }
  /** `isFinal` is false if the request may succeed later. */
  | { readonly kind: 'state-refused'; readonly id: string; readonly why: string; readonly isFinal: boolean };

export interface StateChunk {
  readonly kind: 'state-chunk';
  readonly id: string;
  readonly snapshot: SnapshotMeta;
  readonly offset: number;
  readonly data: Uint8Array;
}

const NEWLINE = 0x0a;

/** Encodes a message as one line of JSON, which is followed by the data of a chunk. */
export function encodeMessage(message: ConsistencyMessage): Uint8Array {
  if (message.kind !== 'state-chunk') return Buffer.from(`${JSON.stringify(message)}\n`);
  const { data, snapshot, ...fields } = message;
  const configuration = plainConfiguration(snapshot.configuration);
  const line = JSON.stringify({ ...fields, snapshot: { ...snapshot, configuration } });
  return Buffer.concat([Buffer.from(`${line}\n`), data]);
}

/** Returns null if the message is malformed or of an unknown kind. Unknown fields are ignored. */
export function parseMessage(body: Uint8Array): ConsistencyMessage | null {
  const end = body.indexOf(NEWLINE);
  if (end === -1) return null;
  try {
    const value = JSON.parse(Buffer.from(body.buffer, body.byteOffset, end).toString());
    if (shapes.get(value.kind)?.(value) !== true) return null;
    const message = value as ConsistencyMessage;
    if (message.kind === 'report') return coversItsRefusals(message.report) ? message : null;
    if (message.kind !== 'state-chunk') return message;
    const { index, term, size, digest } = message.snapshot;
    const configuration = parseConfigurationValue(message.snapshot.configuration, 'configuration');
    return {
      ...message,
      snapshot: { index, term, configuration, size, digest },
      data: body.subarray(end + 1),
    };
  } catch {
    return null;
  }
}

function coversItsRefusals({ evidence: { from, to, refused } }: Report): boolean {
  return refused.reduce((index, distance) => index + distance, from) <= to;
}

type Shape = (value: unknown) => boolean;

const count: Shape = (value) => Number.isSafeInteger(value) && (value as number) >= 0;
const positive: Shape = (value) => count(value) && value !== 0;
const flag: Shape = (value) => typeof value === 'boolean';
const text: Shape = (value) => typeof value === 'string';
const textOrNull: Shape = (value) => value === null || text(value);

function oneOf(...values: readonly unknown[]): Shape {
  return (value) => values.includes(value);
}

function listOf(item: Shape): Shape {
  return (value) => Array.isArray(value) && value.every(item);
}

function record(fields: Readonly<Record<string, Shape>>): Shape {
  const entries = Object.entries(fields);
  return (value) =>
    typeof value === 'object' &&
    value !== null &&
    entries.every(([name, fits]) => fits((value as Record<string, unknown>)[name]));
}

const report = record({
  evidence: record({
    run: count,
    kind: oneOf('digest', 'snapshot', 'none'),
    restoredAt: count,
    from: count,
    to: count,
    refused: listOf(positive),
    fingerprints: listOf(record({ index: positive, value: textOrNull })),
  }),
  disputes: listOf(
    record({
      index: positive,
      evidence: oneOf('refusal', 'digest'),
      clearedAt: positive,
      testimonies: listOf(record({ member: text, run: count, value: textOrNull, isWitness: flag })),
    }),
  ),
  verifiedIndex: count,
  environment: (value) => value === undefined || text(value),
});

const snapshot = record({ index: positive, term: positive, size: count, digest: text });

const shapes = new Map<ConsistencyMessage['kind'], Shape>([
  ['report', record({ report, wantsReply: flag })],
  ['check', record({ id: text })],
  ['check-appended', record({ id: text, index: positive, term: positive })],
  ['state-request', record({ id: text, indexMin: count, offset: count })],
  ['state-chunk', record({ id: text, snapshot, offset: count })],
  ['state-preparing', record({ id: text })],
  ['state-refused', record({ id: text, why: text, isFinal: flag })],
  ['state-done', record({ id: text })],
]);
