import { randomBytes } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { nodeWork } from '../../src/platform/system/node-work.ts';

const work = nodeWork();

const formats = Object.entries(work);

/** A small input is processed on the calling thread, and a large one in the thread pool. */
const sizes = { small: 10_000, large: 200_000 };

describe.each(formats)('the %s compressor', (_, { compress, decompress }) => {
  it.each(Object.entries(sizes))('shrinks repetitive data and restores it: %s', async (_size, bytes) => {
    const data = Buffer.alloc(bytes, 'a line like many others\n');
    const compressed = await compress(data);
    expect(compressed.length).toBeLessThan(data.length / 10);
    expect(Buffer.from(await decompress(compressed, data.length)).equals(data)).toBe(true);
  });

  it('round-trips empty and incompressible data', async () => {
    expect(await decompress(await compress(new Uint8Array(0)), 0)).toHaveLength(0);
    const noise = randomBytes(100_000);
    expect(Buffer.from(await decompress(await compress(noise), noise.length)).equals(noise)).toBe(true);
  });

  it.each(Object.entries(sizes))(
    'rejects decompression if the expected length is off by one byte: %s',
    async (_size, bytes) => {
      const compressed = await compress(Buffer.alloc(bytes, 'a line like many others\n'));
      await expect(decompress(compressed, bytes - 1)).rejects.toMatchObject({ code: 'ERR_BUFFER_TOO_LARGE' });
      await expect(decompress(compressed, bytes + 1)).rejects.toMatchObject({ code: 'Z_DATA_ERROR' });
    },
  );

  it('never returns wrong data for corrupted or truncated input', async () => {
    const data = Buffer.alloc(10_000, 'a line like many others\n');
    const compressed = Buffer.from(await compress(data));
    const expectRejectedOrIntact = async (damaged: Buffer, what: string): Promise<void> => {
      const result = await decompress(damaged, data.length).catch(() => null);
      expect(result === null || data.equals(result), what).toBe(true);
    };
    for (let bit = 0; bit < compressed.length * 8; bit += 1) {
      const flipped = Buffer.from(compressed);
      flipped.writeUInt8(flipped.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3);
      await expectRejectedOrIntact(flipped, `bit ${bit}`);
    }
    for (let length = 0; length < compressed.length; length += 1) {
      await expectRejectedOrIntact(compressed.subarray(0, length), `${length} bytes`);
    }
    await expect(decompress(Buffer.from('neither of them'), 100)).rejects.toMatchObject({
      code: expect.stringMatching(/^(Z_DATA_ERROR|ZSTD_error_prefix_unknown)$/),
    });
  });
});
