import type { Compressor, Work } from '../../../../../src/platform/work.ts';
import type { SimulatedProcess } from './process.ts';
import { checkRange, type RangeUs, type SimulatedRandom } from './random.ts';
import { frame, magics, unframe } from './run-length-codec.ts';

export interface SimulatedWorkOptions {
  /** The virtual time that each simulated compression or decompression takes. Default: 50 to 300 µs. */
  readonly latency?: RangeUs;
}

/**
 * The simulated version of `Work`, the interface for compression on the thread pool. It always supports every
 * compression format.
 */
export interface SimulatedWork extends Work {
  readonly zstd: Compressor;
}

/**
 * Creates the simulated compression service (`Work`) for one process. Real compression produces different
 * bytes on different versions of Node, and runs must not depend on that, so both gzip and zstd are replaced
 * by a simple run-length encoding. Like the real formats, it rejects corrupt data and data of the wrong
 * length.
 */
export function simulatedWork(
  process: SimulatedProcess,
  random: SimulatedRandom,
  options: SimulatedWorkOptions = {},
): SimulatedWork {
  const latency = checkRange(options.latency ?? { fromUs: 50, toUs: 300 }, "work's latency");
  const label = `${process.name} work`;
  const run = (work: () => Uint8Array): Promise<Uint8Array> =>
    new Promise((resolve, reject) => {
      if (!process.alive) return;
      process.schedule(random.duration(latency), label, 'input', () => {
        try {
          resolve(work());
        } catch (error) {
          reject(error);
        }
      });
    });
  const compressor = (magic: number): Compressor => ({
    compress: (data) => run(() => frame(data, magic)),
    decompress: (data, length) => run(() => unframe(data, magic, length)),
  });
  return { gzip: compressor(magics.gzip), zstd: compressor(magics.zstd) };
}
