import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import * as admin from '../../src/common/admin/protocol.ts';
import { decodeClientAnswer, encodeClientAnswer } from '../../src/common/client-protocol/client-answer.ts';
import { decodeClientRequest, encodeClientRequest } from '../../src/common/client-protocol/client-request.ts';
import * as handshake from '../../src/transport/client-handshake.ts';

// The current code reads and writes client protocol 1002 and the admin messages byte for byte (docs/promises.md).

const bytesOf = (hex: string): Uint8Array => new Uint8Array(Buffer.from(hex, 'hex'));

const recorded = readFileSync(new URL('../fixtures/0.2.0/frames.jsonl', import.meta.url), 'utf8')
  .trimEnd()
  .split('\n')
  .map((line) =>
    JSON.parse(line, (_, value) => (typeof value?.hex === 'string' ? bytesOf(value.hex) : value)),
  );

const recordedAs = (kind: string) =>
  recorded
    .filter((one) => one.kind === kind)
    .map(({ meaning, bytes }) => ({ meaning, bytes: bytesOf(bytes) }));

// A later client may offer a newer version in this hello, so the test only reads it.
it.each(recordedAs('shared hello'))('the hello of a shared connection', ({ meaning, bytes }) => {
  expect(handshake.decodeClientHello(bytes)).toMatchObject(meaning);
});

it.each(recordedAs('channel hello'))('the hello of a channel', ({ meaning, bytes }) => {
  expect(handshake.decodeChannelHello(bytes)).toMatchObject(meaning);
  expect(new Uint8Array(handshake.encodeClientHello(meaning, 1002))).toEqual(bytes);
});

it.each(recordedAs('welcome'))('a welcome to the cluster $meaning.clusterId', ({ meaning, bytes }) => {
  expect(handshake.decodeClientAnswer(bytes)).toMatchObject(meaning);
  expect(new Uint8Array(handshake.encodeClientWelcome(meaning))).toEqual(bytes);
});

it.each(recordedAs('refusal'))('a refusal, temporary: $meaning.isTemporary', ({ meaning, bytes }) => {
  const refusal = meaning.isTemporary ? null : meaning.reason;
  expect(handshake.decodeClientAnswer(bytes)).toMatchObject({ refused: meaning.message, refusal });
});

it.each(recordedAs('request'))('a request: $meaning.request.kind', ({ meaning, bytes }) => {
  expect(decodeClientRequest(bytes)).toEqual(meaning);
  expect(new Uint8Array(encodeClientRequest(meaning.head, meaning.request))).toEqual(bytes);
});

it.each(recordedAs('answer'))('an answer: $meaning.kind', ({ meaning, bytes }) => {
  expect(decodeClientAnswer(bytes)).toEqual(meaning);
  expect(new Uint8Array(encodeClientAnswer(meaning))).toEqual(bytes);
});

it.each(recordedAs('admin request'))('an admin request: $meaning.kind', ({ meaning, bytes }) => {
  expect(admin.decodeAdminRequest(bytes)).toEqual(meaning);
  expect(new Uint8Array(admin.encodeAdminRequest(meaning))).toEqual(bytes);
});

it.each(recordedAs('admin answer'))('an admin answer: $meaning.kind', ({ meaning, bytes }) => {
  expect(admin.decodeAdminAnswer(bytes)).toEqual(meaning);
  expect(new Uint8Array(admin.encodeAdminAnswer(meaning))).toEqual(bytes);
});
