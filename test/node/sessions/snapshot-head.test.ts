import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ChunkReader } from '../../../src/common/chunk-reader.ts';
import type { SessionTableContent } from '../../../src/node/sessions/session-content.ts';
import { readSnapshotHead, withSnapshotHead } from '../../../src/node/snapshots/snapshot-head.ts';
import { StorageRefused } from '../../../src/storage/index.ts';
import { bytesOf, inPieces } from '../../support/chunks.ts';
import { emptyHead } from './snapshot-bytes.ts';

const content: SessionTableContent = {
  timeMs: 5_000,
  timeStepMaxMs: 100,
  resultBytesMax: 1_000,
  sessions: [
    {
      id: { index: 9, salt: 'ab'.repeat(8) },
      timeoutMs: 400,
      window: 4,
      lastActiveMs: 4_700,
      lowestUnanswered: 3,
      results: [
        { sequence: 4, index: 11, bytes: Buffer.from('four'), isRefusal: false },
        { sequence: 3, index: 12, bytes: null, isRefusal: false },
      ],
    },
    {
      id: { index: 7, salt: 'cd'.repeat(8) },
      timeoutMs: 800,
      window: 1,
      lastActiveMs: 5_000,
      lowestUnanswered: 1,
      results: [],
    },
  ],
};
const encoded = await bytesOf(withSnapshotHead(content, []));

const read = (bytes: Uint8Array, length = 7) =>
  readSnapshotHead(new ChunkReader(inPieces(bytes, length)), bytes.length);

describe("the snapshot header, which stores the client sessions ahead of the user's data,", () => {
  it.each([1, 2, 13, 1_000])(
    'read in chunks of %i bytes gives the session table that was written',
    async (length) => {
      expect(await read(encoded, length)).toEqual(content);
    },
  );

  it('uses version 2 only if a stored result is a refusal, which version 1 cannot hold', async () => {
    const [first, ...others] = content.sessions;
    if (first === undefined) throw new Error('no session');
    const refusal = { sequence: 5, index: 13, bytes: Buffer.from('no'), isRefusal: true };
    const refused = { ...content, sessions: [{ ...first, results: [...first.results, refusal] }, ...others] };
    const later = await bytesOf(withSnapshotHead(refused, []));
    expect([encoded[4], later[4]]).toEqual([1, 2]);
    expect(await read(later)).toEqual(refused);
    later[4] = 1;
    await expect(read(later)).rejects.toMatchObject({ reason: 'damaged' });
  });

  it.each([1, 3, 1_000])(
    "is followed by exactly the user's bytes when read in chunks of %i",
    async (length) => {
      for (const user of ['', 'u', 'the state of the user']) {
        const bytes = Buffer.concat([encoded, Buffer.from(user)]);
        const reader = new ChunkReader(inPieces(bytes, length));
        await readSnapshotHead(reader, bytes.length);
        expect((await bytesOf(reader.rest())).toString()).toBe(user);
      }
    },
  );

  it('keeps an empty result, and refuses two results with the same sequence', async () => {
    const result = { sequence: 3, index: 11, bytes: Buffer.alloc(0), isRefusal: false };
    const tableWith = (...results: (typeof result)[]): SessionTableContent => ({
      ...content,
      sessions: content.sessions.slice(0, 1).map((session) => ({ ...session, results })),
    });
    const once = await read(await bytesOf(withSnapshotHead(tableWith(result), [])));
    expect(once.sessions[0]?.results.map(({ bytes }) => bytes?.length)).toEqual([0]);
    const twice = await bytesOf(withSnapshotHead(tableWith(result, result), []));
    await expect(read(twice)).rejects.toThrow('sequence 3 appears twice');
  });

  it('is produced in bounded chunks, however large the stored results are in total', async () => {
    const results = Array.from({ length: 100 }, (_, i) => ({
      sequence: i + 1,
      index: i + 10,
      bytes: new Uint8Array(10_000),
      isRefusal: false,
    }));
    const [first] = content.sessions;
    if (first === undefined) throw new Error('no session');
    const large = { ...content, sessions: [{ ...first, window: 100, lowestUnanswered: 1, results }] };
    const lengths: number[] = [];
    for await (const piece of withSnapshotHead(large, [])) lengths.push(piece.length);
    expect(lengths.length).toBeGreaterThan(10);
    expect(Math.max(...lengths)).toBeLessThan(64 * 1024 + 10_000);
  });

  it('is refused as `other-format` if it has an unknown version or is missing', async () => {
    const later = Buffer.from(encoded);
    later.writeUInt8(4, 4);
    await expect(read(later)).rejects.toMatchObject({
      reason: 'other-format',
      message: expect.stringMatching(/has version 4, but this release reads only up to 3/),
    });
    for (const none of [Buffer.from('{"keys":3}, and more of it'), Buffer.from('KT'), Buffer.alloc(0)]) {
      await expect(read(none)).rejects.toMatchObject({ reason: 'other-format' });
    }
  });

  it('is refused if it is truncated at any byte', async () => {
    for (let length = 0; length < encoded.length; length += 1) {
      await expect(read(encoded.subarray(0, length))).rejects.toBeInstanceOf(StorageRefused);
    }
  });

  it('with random bytes changed is either parsed or refused with StorageRefused', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.record({ at: fc.nat(encoded.length - 1), to: fc.nat(255) }), {
          minLength: 1,
          maxLength: 4,
        }),
        async (changes) => {
          const bytes = Buffer.from(encoded);
          for (const { at, to } of changes) bytes[at] = to;
          await read(bytes).catch((error: unknown) => expect(error).toBeInstanceOf(StorageRefused));
        },
      ),
      { numRuns: 2_000 },
    );
  });

  it.each([
    ['a duplicate session', { sessions: [...content.sessions, ...content.sessions] }],
    [
      'more results than the window allows',
      { sessions: content.sessions.map((one) => ({ ...one, window: 1 })) },
    ],
    [
      'a result that was already acknowledged',
      { sessions: content.sessions.map((one) => ({ ...one, lowestUnanswered: 4 })) },
    ],
  ])('is refused as damaged if its content is invalid: %s', async (_what, changed) => {
    const bytes = await bytesOf(withSnapshotHead({ ...content, ...changed }, []));
    await expect(read(bytes)).rejects.toMatchObject({ reason: 'damaged' });
  });
});

it('ChunkReader closes the underlying stream when its consumer stops early', async () => {
  let closed = false;
  const chunks = (async function* () {
    try {
      yield Buffer.from('one');
      yield Buffer.from('two');
    } finally {
      closed = true;
    }
  })();
  const reader = new ChunkReader(chunks);
  await reader.take(1);
  for await (const chunk of reader.rest()) {
    expect(Buffer.from(chunk).toString()).toBe('ne');
    break;
  }
  expect(closed).toBe(true);
});

it('the snapshot header for an empty session table has 45 bytes', () => {
  expect(emptyHead.length).toBe(45);
});
