import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { decodeClientAnswer, encodeClientAnswer } from '../../src/common/client-protocol/client-answer.ts';
import { decodeClientRequest, encodeClientRequest } from '../../src/common/client-protocol/client-request.ts';
import * as handshake from '../../src/transport/client-handshake.ts';
import { encodeRefusal } from '../../src/transport/handshake.ts';
import { decodeEnvelope, encodeEnvelope } from '../../src/transport/index.ts';

// The current code reads and writes the messages of 0.1.0-2 byte for byte (docs/promises.md).

const recorded = readFileSync(new URL('../fixtures/0.1.0-2/frames.jsonl', import.meta.url), 'utf8')
  .trimEnd()
  .split('\n')
  .map((line) =>
    JSON.parse(line, (_, value) => (typeof value?.hex === 'string' ? bytesOf(value.hex) : value)),
  );

function bytesOf(hex: string): Uint8Array {
  return new Uint8Array(Buffer.from(hex, 'hex'));
}

const recordedAs = (kind: string) =>
  recorded
    .filter((one) => one.kind === kind)
    .map(({ meaning, bytes }) => ({ meaning, bytes: bytesOf(bytes) }));

it.each(recordedAs('hello'))('a hello for the group $meaning.group', ({ meaning, bytes }) => {
  expect(handshake.decodeClientHello(bytes)).toMatchObject(meaning);
  expect(new Uint8Array(handshake.encodeClientHello(meaning, 1001))).toEqual(bytes);
});

it.each(recordedAs('welcome'))('a welcome to the cluster $meaning.clusterId', ({ meaning, bytes }) => {
  expect(handshake.decodeClientAnswer(bytes)).toMatchObject(meaning);
  expect(new Uint8Array(handshake.encodeClientWelcome({ ...meaning, version: 1001 }))).toEqual(bytes);
});

it.each(recordedAs('refusal'))('a refusal: $meaning.reason', ({ meaning, bytes }) => {
  expect(handshake.decodeClientAnswer(bytes)).toMatchObject({ refused: meaning.message });
  expect(new Uint8Array(encodeRefusal(meaning, 1001))).toEqual(bytes);
});

it.each(recordedAs('request'))('a request: $meaning.request.kind', ({ meaning, bytes }) => {
  expect(decodeClientRequest(bytes)).toEqual(meaning);
  expect(new Uint8Array(encodeClientRequest(meaning.head, meaning.request))).toEqual(bytes);
});

it.each(recordedAs('answer'))('an answer: $meaning.kind', ({ meaning, bytes }) => {
  expect(decodeClientAnswer(bytes)).toEqual(meaning);
  expect(new Uint8Array(encodeClientAnswer(meaning))).toEqual(bytes);
});

it.each(recordedAs('envelope'))('a message: $meaning.message.kind', ({ meaning, bytes }) => {
  expect(decodeEnvelope(bytes)).toEqual(meaning);
  expect(new Uint8Array(encodeEnvelope(meaning))).toEqual(bytes);
});
