import type { Index } from '../../raft/log/entry.ts';
import { MalformedFrame } from '../../transport/errors.ts';
import type { HeaderReader } from '../../transport/wire/header-reader.ts';
import { HeaderWriter } from '../../transport/wire/header-writer.ts';
import type { EncodedEvent } from '../subscriptions/credit.ts';

/**
 * Events and progress for any number of one client's subscriptions. On the wire, an event appears once, however many
 * subscriptions receive it:
 *
 *     ['events', appliedIndex, [sequence, length, ...], [id, sequence, count, position in the first list, ..., ...]]
 *
 * The bytes of the events follow, in the order of the first list.
 */
export interface EventMessage {
  readonly kind: 'events';
  /** The highest log index that the events can reflect. */
  readonly appliedIndex: Index;
  readonly shipments: readonly AddressedShipment[];
}

export interface AddressedShipment {
  /** The id of the `subscribe` request. */
  readonly id: number;
  readonly events: readonly EncodedEvent[];
  /** With these events, the subscription has received every matching event up to this sequence. */
  readonly sequence: number;
}

/** Upper bounds on the encoded size of a message's parts, apart from the events' own bytes. */
export const eventMessageBytes = { head: 32, event: 14, shipment: 23, reference: 5 } as const;

export function encodeEventMessage({ appliedIndex, shipments }: EventMessage): Uint8Array {
  const positions = new Map<EncodedEvent, number>();
  const table: number[] = [];
  const payloads: Uint8Array[] = [];
  const references: number[] = [];
  for (const { id, events, sequence } of shipments) {
    references.push(id, sequence, events.length);
    for (const event of events) {
      let position = positions.get(event);
      if (position === undefined) {
        position = payloads.push(event.bytes) - 1;
        positions.set(event, position);
        table.push(event.sequence, event.bytes.length);
      }
      references.push(position);
    }
  }
  const writer = new HeaderWriter().checkedText('events').integer('appliedIndex', appliedIndex);
  return writer.integers(table).integers(references).pack(payloads);
}

/**
 * Reads the fields after the kind.
 *
 * @throws MalformedFrame
 */
export function readEventMessage(reader: HeaderReader, count: number, message: Uint8Array): EventMessage {
  if (count !== 4) throw new MalformedFrame(`an event message has the wrong number of fields: ${count}`);
  const appliedIndex = reader.integer('appliedIndex');
  const table = readIntegers(reader, 'events');
  const references = readIntegers(reader, 'shipments');
  const all: EncodedEvent[] = [];
  let at = reader.position;
  for (let row = 0; row < table.length; row += 2) {
    const end = at + valueAt(table, row + 1);
    // The bytes are copied, so that an event that waits for a slow reader does not keep the whole message alive.
    all.push({ sequence: valueAt(table, row), bytes: new Uint8Array(message.subarray(at, end)) });
    at = end;
  }
  if (at !== message.length) throw new MalformedFrame('the lengths of the events do not match the message');
  const shipments: AddressedShipment[] = [];
  for (let row = 0; row < references.length;) {
    const end = row + 3 + valueAt(references, row + 2);
    const events: EncodedEvent[] = [];
    for (let next = row + 3; next < end; next += 1) events.push(valueAt(all, valueAt(references, next)));
    shipments.push({ id: valueAt(references, row), events, sequence: valueAt(references, row + 1) });
    row = end;
  }
  return { kind: 'events', appliedIndex, shipments };
}

function readIntegers(reader: HeaderReader, label: string): number[] {
  const values: number[] = [];
  for (let left = reader.arrayLength(label); left > 0; left -= 1) values.push(reader.integer(label));
  return values;
}

function valueAt<Value>(values: readonly Value[], position: number): Value {
  const value = values[position];
  if (value === undefined)
    throw new MalformedFrame('an event message refers to a value that it does not contain');
  return value;
}
