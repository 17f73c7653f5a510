import { EventEmitter } from 'node:events';
import { Socket } from 'node:net';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { newCounters } from '../../../src/transport/counters.ts';
import { encodeFrame } from '../../../src/transport/frame.ts';
import { FramedSocket } from '../../../src/transport/tcp/framed-socket.ts';

/** Emits the chunks on `socket`, and returns the frame bodies without copying them, as a log would keep them. */
function receive(chunks: readonly Uint8Array[], socket: EventEmitter = new Socket()): Uint8Array[] {
  const bodies: Uint8Array[] = [];
  const framed = new FramedSocket(socket as Socket, newCounters(), {
    onFrame: (body) => bodies.push(body),
    onMalformed: (reason) => expect.unreachable(reason),
    onClosed: () => {},
  });
  framed.acceptBodiesUpTo(1 << 20);
  for (const chunk of chunks) socket.emit('data', chunk);
  return bodies;
}

/** Cuts a stream into chunks that each have their own buffer, as Node's sockets do. */
const chunksOf = (stream: Uint8Array, bytes: number): Uint8Array[] =>
  Array.from(
    { length: Math.ceil(stream.length / bytes) },
    (_, at) => new Uint8Array(stream.subarray(at * bytes, (at + 1) * bytes)),
  );
const bodiesOf = (sizes: readonly number[]): Buffer[] => sizes.map((size, at) => Buffer.alloc(size, at + 1));
const streamOf = (sizes: readonly number[]): Buffer => Buffer.concat(bodiesOf(sizes).map(encodeFrame));
const lengthsOf = (chunks: readonly Uint8Array[]): number[] => chunks.map(({ length }) => length);

describe('a chunk of bytes received from a socket', () => {
  it('is freed at once if it was copied completely, and kept if a frame lies within it', () => {
    const chunks = chunksOf(streamOf([30_000, 100, 49_876]), 20_000);
    receive(chunks);
    expect(lengthsOf(chunks)).toEqual([0, 20_000, 0, 0]);
  });

  it('is never freed under a frame that its receiver keeps', () => {
    const sizes = fc.array(fc.oneof(fc.nat(100), fc.nat(100_000)), { maxLength: 6 });
    fc.assert(
      fc.property(sizes, fc.integer({ min: 10_000, max: 65_536 }), (sent, chunkBytes) => {
        const kept = receive(chunksOf(streamOf(sent), chunkBytes));
        const differences = bodiesOf(sent).map((body, at) => body.compare(kept[at] ?? Buffer.of(0)));
        expect(differences).toEqual(sent.map(() => 0));
      }),
    );
  });

  it('is not freed if it shares its buffer', () => {
    const stream = streamOf([100_000]);
    receive([stream.subarray(0, 50_000)]);
    expect(stream.length).toBe(100_008);
  });

  it('is not freed if it comes from a simulated socket, whose sender may still use it', () => {
    const chunks = chunksOf(streamOf([39_992]), 20_000);
    receive(chunks, new EventEmitter());
    expect(lengthsOf(chunks)).toEqual([20_000, 20_000]);
  });
});
