import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { parseSessionRecord } from '../../../src/common/sessions/session-record.ts';
import type { Entry } from '../../../src/raft/log/entry.ts';
import { encodeEntryPayload } from '../../../src/raft/log/entry-codec.ts';
import {
  type Activation,
  isLibraryRecord,
  parseActivation,
  parseContentRecord,
  parseStampRecord,
  type Stamp,
} from '../../../src/storage/library-format.ts';
import type { FoundEntry } from '../../../src/storage/offline/found-entries.ts';
import { parseTimeRecord } from '../../../src/storage/time-record.ts';
import { formatCount, formatCounted } from '../../../src/tooling/quantities.ts';
import { tagged } from '../rows/row-text.ts';
import { formatHandler, formatWrite, type HandlerWrites, handlerWritesIn } from './entry-writes.ts';

const TEXT_SHOWN = 200;
const HEX_BYTES_SHOWN = 64;
/**
 * The size limit for decoding a log entry's command for display. Longer commands are shown as hex, because
 * only their beginning is printed, which is not worth the cost of decoding.
 */
const DECODE_BYTES_MAX = 64 * 1024;

const codec = msgpackCodec();

/** Formats a log entry, or a range of missing entries, as one line. The writes of a definition follow on lines of their own. */
export function formatFoundEntry(found: FoundEntry): string[] {
  if (found.kind === 'missing') {
    const { from, to } = found.range;
    return [`${from === to ? from : `${from} to ${to}`}  not available: ${found.why}`];
  }
  const { entry, block } = found;
  const size = formatCounted(encodeEntryPayload(entry).length, 'byte');
  const written = writtenBy(entry);
  return [
    `${entry.index}  term ${entry.term}  block ${block}  ${entry.kind}  ${size}${formatContent(entry, written)}`,
    ...(written?.writes.map(formatWrite) ?? []),
  ];
}

/** Returns a log entry, or a range of missing entries, for `--json`. `summary` may be truncated. */
export function jsonOfFoundEntry(found: FoundEntry): object {
  if (found.kind === 'missing') return { missing: found.range, why: found.why };
  const { entry, block } = found;
  const { index, term, kind } = entry;
  const payload = Buffer.from(encodeEntryPayload(entry)).toString('base64');
  const written = writtenBy(entry);
  const summary = formatContent(entry, written).trimStart();
  const writes = written && { handler: written.handler, writes: tagged(written.writes) };
  return { index, term, block, kind, summary, ...writes, payload };
}

function writtenBy(entry: Entry): HandlerWrites | null {
  if (entry.kind === 'command') return handlerWritesIn(entry.payload);
  if (entry.kind !== 'session' || isLibraryRecord(entry)) return null;
  const record = parseSessionRecord(entry.payload);
  return record.kind === 'command' ? handlerWritesIn(record.command) : null;
}

function formatContent(entry: Entry, written: HandlerWrites | null): string {
  const formatCall = written === null ? formatCommand : () => formatHandler(written);
  switch (entry.kind) {
    case 'noop':
      return '';
    case 'configuration':
      return `  ${truncate(JSON.stringify(entry.configuration))}`;
    case 'command':
      return `  ${formatCall(entry.payload)}`;
    case 'session':
      return `  ${formatSession(entry.payload, formatCall)}`;
  }
}

function formatSession(payload: Uint8Array, formatCall: typeof formatCommand): string {
  const activated = parseActivation(payload);
  if (activated !== null) return formatActivation(activated);
  const part = parseContentRecord(payload);
  if (part !== null) return `holds ${part.bytes.length} bytes of the migrations of the next activation`;
  const stamp = parseStampRecord(payload);
  if (stamp !== null) return `stamps the next commands with the time ${stamp.time}${formatDate(stamp)}`;
  const time = parseTimeRecord(payload);
  if (time !== null)
    return `advances the time by ${time.elapsedMs} ms${time.settings === null ? '' : `  ${truncate(JSON.stringify(time.settings))}`}`;
  const record = parseSessionRecord(payload);
  if (record.kind === 'malformed') return `${record.reason}: ${formatHex(payload)}`;
  if (record.kind !== 'command') return truncate(JSON.stringify(record));
  return `command ${record.sequence} of session ${record.id.index}: ${formatCall(record.command)}`;
}

function formatActivation({
  stateMachine,
  format,
  stamped,
  commandFormat,
  stamp,
  manifest,
}: Activation): string {
  const features = `${stamped ? ', with stamps' : ''}${commandFormat ? `, command format ${commandFormat}` : ''}`;
  const listed = manifest ? `  ${truncate(JSON.stringify(manifest))}` : '';
  return `activates state machine version ${stateMachine}, format ${format}${features}${stamp ? formatDate(stamp) : ''}${listed}`;
}

function formatDate({ time }: Stamp): string {
  return `, at the leader's date ${new Date(time).toJSON()}`;
}

/**
 * Formats a command for display. Tries the default MessagePack codec, then JSON text (common with custom
 * codecs), and falls back to hex.
 */
export function formatCommand(bytes: Uint8Array): string {
  if (bytes.length > DECODE_BYTES_MAX) return formatHex(bytes);
  return msgpackText(bytes) ?? jsonText(bytes) ?? formatHex(bytes);
}

function msgpackText(bytes: Uint8Array): string | null {
  try {
    const value = codec.decode(bytes);
    // Bytes in another format often happen to be valid MessagePack. Accept the decoded value only if it
    // encodes back to the same bytes.
    return isJsonValue(value) && Buffer.compare(codec.encode(value), bytes) === 0
      ? truncate(JSON.stringify(value))
      : null;
  } catch {
    return null;
  }
}

function jsonText(bytes: Uint8Array): string | null {
  try {
    const text = new TextDecoder('utf-8', { fatal: true }).decode(bytes);
    return truncate(JSON.stringify(JSON.parse(text)));
  } catch {
    return null;
  }
}

/** Whether JSON can represent the value without loss. */
function isJsonValue(value: unknown): boolean {
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return true;
  if (typeof value === 'number') return Number.isFinite(value);
  if (Array.isArray(value)) return value.every(isJsonValue);
  if (typeof value !== 'object' || Object.getPrototypeOf(value) !== Object.prototype) return false;
  return Object.values(value).every(isJsonValue);
}

function formatHex(bytes: Uint8Array): string {
  const hex = Buffer.from(bytes.subarray(0, HEX_BYTES_SHOWN)).toString('hex');
  const omitted = bytes.length - HEX_BYTES_SHOWN;
  return omitted > 0 ? `0x${hex}... and ${formatCounted(omitted, 'more byte')}` : `0x${hex}`;
}

function truncate(text: string): string {
  return text.length <= TEXT_SHOWN
    ? text
    : `${text.slice(0, TEXT_SHOWN)}... and ${formatCount(text.length - TEXT_SHOWN)} more`;
}
