import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Multiplexer } from '../../src/transport/channels/client-multiplexer.ts';
import { encodeRecords, pieceBytes, recordKinds } from '../../src/transport/channels/client-records.ts';
import {
  encodeChannelHello,
  encodeClientHello,
  encodeClientWelcome,
} from '../../src/transport/client-handshake.ts';
import { MalformedFrame } from '../../src/transport/errors.ts';
import { frameHeadBytes } from '../../src/transport/frame.ts';

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

describe('the bytes of client protocol version 1002', () => {
  it('the hello of a connection, the hello of a channel, and the welcome', () => {
    expect(hex(encodeClientHello())).toBe('92a76b6f6e74696b69cd03ea');
    expect(hex(encodeChannelHello({ group: 'g' }))).toBe('93a76b6f6e74696b69cd03eaa167');
    expect(hex(encodeClientWelcome({ id: 'a', clusterId: null, messageBytesMax: 1000, version: 1002 }))).toBe(
      '96a76b6f6e74696b69cd03eaa777656c636f6d65a161c0cd03e8',
    );
  });

  it('a frame of records', () => {
    expect(recordKinds).toEqual({ open: 1, answer: 2, message: 3, piece: 4, close: 5, progress: 6 });
    expect(pieceBytes).toBe(65_536);
    const frame = encodeRecords([
      { kind: recordKinds.message, channel: 258, payload: Uint8Array.of(7, 8) },
      { kind: recordKinds.progress, channel: 0, payload: Uint8Array.of() },
    ]);
    expect(hex(frame)).toBe('00000014f0becdff0300000102000000020708060000000000000000');
  });
});

/** Joins two multiplexers with three channels. The test decides when a frame crosses. */
function connection(senderSide: 'client' | 'replica') {
  let frames = 0;
  /** The events of the receiver's channels, in order: `<channel>:<message length or reason for closing>`. */
  const events: string[] = [];
  const messages: Uint8Array[] = [];
  const multiplexer = (side: 'client' | 'replica', other: () => Multiplexer): Multiplexer =>
    new Multiplexer({
      side,
      isCongested: () => frames === 0,
      write: (frame) => {
        frames -= 1;
        other().receive(frame.subarray(frameHeadBytes));
      },
      onRecord: () => {},
      onChannelClosed: () => {},
    });
  const sender: Multiplexer = multiplexer(senderSide, () => receiver);
  const receiver: Multiplexer = multiplexer(senderSide === 'client' ? 'replica' : 'client', () => sender);
  const open = (id: number) => {
    receiver.add(id, {
      receive: (message) => {
        if (message[0] === BAD) throw new MalformedFrame('it is bad');
        if (message[0] === BUG) throw new Error('a bug');
        events.push(`${id}:${message.length}`);
        messages.push(message);
      },
      closed: (reason) => events.push(`${id}:${reason}`),
    }).receiveBytesMax = 20 * pieceBytes;
    return sender.add(id, null);
  };
  const transfer = (count = 1000): void => {
    frames = count;
    sender.flush();
    receiver.flush();
    frames = 0;
  };
  return { channels: [open(1), open(2), open(3)] as const, sender, receiver, events, messages, transfer };
}

const BAD = 255;
const BUG = 254;
const bytes = (length: number): Uint8Array => new Uint8Array(length);

describe.each(['client', 'replica'] as const)('channels that a %s sends on', (side) => {
  it('deliver messages whole and in order, on both sides of the size of a piece', () => {
    const { channels, messages, transfer } = connection(side);
    const sent = [0, 1, pieceBytes - 1, pieceBytes, pieceBytes + 1, 2 * pieceBytes, 5].map((length) =>
      bytes(length).map((_, at) => at % 251),
    );
    for (const message of sent) channels[0].send(message);
    transfer();
    expect(messages.map(hex)).toEqual(sent.map(hex));
    expect(channels[0].queuedBytes).toBe(0);
  });

  it("delay a small message by one frame, however large another channel's message is", () => {
    const { channels, events, transfer } = connection(side);
    channels[0].send(bytes(20 * pieceBytes));
    channels[1].send(bytes(1));
    transfer(2);
    expect(events).toEqual(['2:1']);
  });

  it('take turns with large messages', () => {
    const { channels, events, transfer } = connection(side);
    for (const channel of channels) for (let i = 0; i < 3; i += 1) channel.send(bytes(2 * pieceBytes + 1));
    transfer();
    expect(events.map((event) => event[0]).join('')).toBe('123123123');
  });

  it('send their queued messages before they close, and are then forgotten on both sides', () => {
    const { channels, sender, receiver, events, transfer } = connection(side);
    channels[0].send(bytes(100_000));
    channels[0].close('done');
    channels[0].send(bytes(1));
    transfer();
    expect(events).toEqual(['1:100000', '1:closed by the other side: done']);
    expect([sender.channel(1), receiver.channel(1)]).toEqual([undefined, undefined]);
  });

  it.each([
    ['an invalid message', Uint8Array.of(BAD), 'it is bad'],
    [
      'an oversized message',
      bytes(22 * pieceBytes),
      `a message exceeds the limit of ${20 * pieceBytes} bytes`,
    ],
  ])('close alone after %s', (_, message, why) => {
    const { channels, events, transfer } = connection(side);
    channels[0].send(message);
    transfer(21);
    channels[1].send(bytes(100_000));
    transfer();
    expect(events).toEqual([`1:bad message: ${why}`, '2:100000']);
    expect(channels.map(({ isClosed }) => isClosed)).toEqual([true, false, false]);
  });
});

it("an error of one channel's owner is rethrown later, and the rest of the frame is delivered", () => {
  const later = vi.spyOn(globalThis, 'queueMicrotask').mockImplementation(() => {});
  onTestFinished(() => later.mockRestore());
  const { channels, events, transfer } = connection('client');
  channels[0].send(Uint8Array.of(BUG));
  channels[1].send(bytes(1));
  transfer();
  expect(events).toEqual(['1:a message could not be handled', '2:1']);
  expect(later.mock.calls[0]?.[0]).toThrow('a bug');
});

it('a replica holds only one incomplete request per connection, and only in whole pieces', () => {
  const { receiver } = connection('client');
  const piece = (channel: number, length: number) => () =>
    receiver.receive(
      encodeRecords([{ kind: recordKinds.piece, channel, payload: bytes(length) }]).subarray(frameHeadBytes),
    );
  expect(piece(1, 1)).toThrow('a piece of a message has 1 bytes');
  piece(1, pieceBytes)();
  expect(piece(2, pieceBytes)).toThrow('two requests are being sent in pieces');
});
