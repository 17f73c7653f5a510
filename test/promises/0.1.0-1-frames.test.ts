import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { encodeFrame, FrameReader } from '../../src/transport/frame.ts';
import {
  decodeHello,
  encodeHello,
  encodeRefusal,
  encodeWelcome,
  judgeAnswer,
} from '../../src/transport/handshake.ts';
import { decodeEnvelope, encodeEnvelope } from '../../src/transport/wire.ts';

// Replicas of 0.1.0-1 and of this one understand each other (docs/promises.md).

const recorded = readFileSync(new URL('../fixtures/0.1.0-1/frames.jsonl', import.meta.url), 'utf8')
  .trimEnd()
  .split('\n')
  .map((line) =>
    JSON.parse(line, (_, value) =>
      typeof value?.hex === 'string' ? new Uint8Array(Buffer.from(value.hex, 'hex')) : value,
    ),
  );

const bodyOf = (frame: string): Uint8Array => {
  const reader = new FrameReader(1_000_000);
  reader.push(Buffer.from(frame, 'hex'));
  return reader.next() ?? expect.fail('it is no whole frame');
};

/** 0.1.0-1 reads its own frames, to the meaning that is recorded with each. */
function isReadAs(frame: string, body: Uint8Array): void {
  expect(Buffer.from(encodeFrame(body)).toString('hex'), '0.1.0-1 does not read this').toBe(frame);
}

const recordedAs = (kind: string) => recorded.filter((one) => kind in one);
const local = { id: 'n2', incarnation: '2'.repeat(16), boot: 1, clusterId: null };

it.each(recordedAs('envelope'))('$envelope.message.kind', ({ envelope, frame }) => {
  expect(decodeEnvelope(bodyOf(frame))).toEqual(envelope);
  isReadAs(frame, encodeEnvelope(envelope));
});

it.each(recordedAs('hello'))('a hello from cluster $hello.sender.clusterId', ({ hello, frame }) => {
  expect(decodeHello(bodyOf(frame))).toEqual({ ...hello, lane: 'data' });
  isReadAs(frame, encodeHello({ ...hello, lane: 'data' }));
});

it.each(recordedAs('welcome'))('a welcome', ({ welcome, frame }) => {
  expect(judgeAnswer(bodyOf(frame), welcome.id, local)).toBe(null);
  isReadAs(frame, encodeWelcome(welcome));
});

it.each(recordedAs('refusal'))('a refusal: $refusal.reason', ({ refusal, frame }) => {
  expect(judgeAnswer(bodyOf(frame), 'n1', local)).toEqual(refusal);
  isReadAs(frame, encodeRefusal(refusal));
});
