// Shows what a handler did, from an entry of a definition with `replicate: 'writes'` (src/definition/protocol/writes-entry.ts).
import { types } from 'node:util';
import { untrustedMsgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { ItemReader } from '../../../src/common/items/item-reader.ts';
import type { KeyParts } from '../../../src/definition/protocol/admin.ts';
import { isWritesEntry } from '../../../src/definition/protocol/writes-entry.ts';
import { looksLikeCell, partsOf } from '../../../src/definition/replica/admin/selection.ts';
import { writesIn } from '../../../src/definition/replica/writes/row-writes.ts';
import { itemOf } from '../../../src/definition/tables/row-writer.ts';
import { formatKey, formatValue } from '../rows/row-text.ts';

export interface HandlerWrites {
  /** The name of a command or timer. Kontiki's own names begin with `#`, and that of a malformed call is empty. */
  readonly handler: string;
  /** The message of a refusal or a failure, or null. */
  readonly error: string | null;
  readonly writes: readonly ShownWrite[];
}

type ShownWrite =
  | { readonly action: 'put'; readonly table: string; readonly key: KeyParts; readonly row: unknown }
  | { readonly action: 'set'; readonly table: string; readonly row: unknown }
  | { readonly action: 'delete'; readonly table: string; readonly key: KeyParts }
  | { readonly action: 'clear'; readonly table: string };

const codec = untrustedMsgpackCodec<unknown>();

/** Returns null for any other command. It leaves out Kontiki's internal tables, as `kontiki rows` does. */
export function handlerWritesIn(command: Uint8Array): HandlerWrites | null {
  try {
    const entry = codec.decode(command);
    if (!isWritesEntry(entry) || entry.length !== 6) return null;
    const [, handler, , outcome, rows] = entry;
    if (typeof handler !== 'string' || !types.isUint8Array(rows)) return null;
    const writes = [...writesIn(rows)].filter(({ table }) => !table.startsWith('#')).map(shown);
    return { handler, error: outcome[0] === 0 ? String(outcome[1]) : null, writes };
  } catch {
    // The command of another state machine can begin like such an entry.
    return null;
  }
}

export function formatHandler({ handler, error }: HandlerWrites): string {
  return `handler ${handler || '(none)'}${error === null ? '' : ` ended with ${JSON.stringify(error)}`}`;
}

/** A row is shown in full, and in the text that `kontiki rows put` takes. */
export function formatWrite(write: ShownWrite): string {
  const key = 'key' in write ? ` ${formatKey(write.key)}` : '';
  return `  ${write.action} ${write.table}${key}${'row' in write ? ` ${formatValue(write.row)}` : ''}`;
}

function shown({ table, key, row: encoded }: Record<'table' | 'key' | 'row', string>): ShownWrite {
  if (key === '') return { action: 'clear', table };
  if (encoded === '') return { action: 'delete', table, key: partsOf(key) };
  const row = new ItemReader(Buffer.from(itemOf(encoded), 'latin1')).read();
  return looksLikeCell(key, row)
    ? { action: 'set', table, row: row[0] }
    : { action: 'put', table, key: partsOf(key), row };
}
