import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { nodeWork } from '../../../../src/platform/system/node-work.ts';
import type { Entry } from '../../../../src/raft/log/entry.ts';
import {
  type BlockContent,
  type CompressBody,
  packCompressed,
  readEntries,
  type SealedBlock,
  seal,
} from '../../../../src/storage/disk/format/block.ts';
import { Compression } from '../../../../src/storage/disk/format/compression.ts';

const work = nodeWork();
const seed = 1;

/** Returns deterministic incompressible bytes. */
function noise(bytes: number): Buffer {
  const pieces: Buffer[] = [];
  for (let i = 0; i * 32 < bytes; i += 1) pieces.push(createHash('sha256').update(`${i}`).digest());
  return Buffer.concat(pieces).subarray(0, bytes);
}

const text = (bytes: number): Buffer => Buffer.alloc(bytes, '{"type":"order.placed","customer":"c-17"}');

/**
 * Runs block bodies through `Compression` with real gzip, and records the sizes of those it tries to
 * compress.
 */
class CompressionProbe {
  readonly tried: number[] = [];
  readonly #compression: Compression;

  constructor() {
    const { gzip } = work;
    const compress = (data: Uint8Array): Promise<Uint8Array> => {
      this.tried.push(data.length);
      return gzip.compress(data);
    };
    this.#compression = new Compression('gzip', { ...work, gzip: { ...gzip, compress } });
  }

  async codecOf(raw: Buffer, group = 'a'): Promise<string> {
    const compress = this.#compression.of(group);
    if (compress === null) throw new Error('compression is disabled');
    return (await compress(raw))?.codec ?? 'none';
  }
}

describe('the body of a stored block of log entries', () => {
  it('is compressed only if it has at least 1024 bytes', async () => {
    const probe = new CompressionProbe();
    expect(await probe.codecOf(text(1023))).toBe('none');
    expect(probe.tried).toEqual([]);
    expect(await probe.codecOf(text(1024))).toBe('gzip');
  });

  it('is stored uncompressed if it does not shrink by an eighth', async () => {
    const half = Buffer.concat([noise(3000), text(3000)]);
    const little = Buffer.concat([noise(5700), text(300)]);
    expect(await new CompressionProbe().codecOf(half)).toBe('gzip');
    expect(await new CompressionProbe().codecOf(little)).toBe('none');
  });
});

describe('compression backoff for a group with incompressible data', () => {
  it('tries compression less and less often, down to about 1/64 of the bytes', async () => {
    const probe = new CompressionProbe();
    const triedAt: number[] = [];
    for (let body = 0; body < 300; body += 1) {
      const before = probe.tried.length;
      expect(await probe.codecOf(noise(2000))).toBe('none');
      if (probe.tried.length > before) triedAt.push(body);
    }
    expect(triedAt).toEqual([0, 5, 22, 87, 152, 217, 282]);
  });

  it('ends as soon as one attempt compresses well, after which every block is compressed again', async () => {
    const probe = new CompressionProbe();
    for (let body = 0; body < 23; body += 1) await probe.codecOf(noise(2000));
    const codecs: string[] = [];
    for (let body = 0; body < 70; body += 1) codecs.push(await probe.codecOf(text(2000)));
    expect(codecs.indexOf('gzip')).toBe(64);
    expect(codecs.slice(64)).toEqual(Array(6).fill('gzip'));
    // After a success, the backoff starts again from its shortest interval.
    expect(await probe.codecOf(noise(2000))).toBe('none');
    for (let body = 0; body < 4; body += 1) expect(await probe.codecOf(text(2000))).toBe('none');
    expect(await probe.codecOf(text(2000))).toBe('gzip');
  });

  it('skips an amount of data proportional to the block that compressed poorly, and does not affect other groups', async () => {
    const probe = new CompressionProbe();
    await probe.codecOf(noise(1100));
    expect(await probe.codecOf(text(2000), 'b')).toBe('gzip');
    expect(await probe.codecOf(text(50_000))).toBe('none');
    expect(await probe.codecOf(text(50_000))).toBe('gzip');
  });
});

describe('a block of log entries compressed with zstd', () => {
  const entries: Entry[] = [{ kind: 'command', index: 1, term: 1, payload: text(5000) }];
  const content: BlockContent = {
    group: 'a',
    number: 1,
    firstIndex: 1,
    predecessor: { number: 0, index: 0, term: 0 },
    hardStateTerm: 1,
    durableNumber: 0,
    voidFrom: 0,
    repairs: false,
    commitOffset: 0,
    entries,
  };
  /** The block body of `entries`, as compressed by the zstd of Node 22. */
  const recordedFrame = Buffer.from(
    'KLUv/WSNEr0BAOQCAIgTAAB7InR5cGUiOiJvcmRlci5wbGFjZWQiLCJjdXN0b21lciI6ImMtMTcifQEA5hrWqzIFY4wh',
    'base64',
  );
  /** The first four bytes of every zstd frame (RFC 8878). */
  const zstdMagic = '28b52ffd';

  async function sealed(compress: CompressBody | null): Promise<SealedBlock> {
    if (compress === null) throw new Error('compression is disabled');
    const { entries: _, ...position } = content;
    return seal(position, await packCompressed('a', entries, compress), seed);
  }

  it('is written as a zstd frame and read back', async () => {
    const { header, bytes } = await sealed(new Compression('zstd', work).of('a'));
    expect(header.codec).toBe('zstd');
    expect(header.bodyLength).toBeLessThan(header.rawLength / 10);
    expect(bytes.subarray(-header.bodyLength).toString('hex', 0, 4)).toBe(zstdMagic);
    expect(await readEntries(header, bytes, work)).toEqual(entries);
  });

  it('is decoded from a recorded zstd frame', async () => {
    const { header, bytes } = await sealed(async () => ({ codec: 'zstd', body: recordedFrame }));
    expect(await readEntries(header, bytes, work)).toEqual(entries);
  });
});
