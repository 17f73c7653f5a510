import {
  closeSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { StorageRefused } from '../../src/storage/index.ts';
import { seeded } from '../raft/seeded.ts';
import { SEED as seed } from '../seed.mjs';
import { DirectoryCluster, type Id, ids } from './directory-cluster.ts';

const FLIPS = Number(process.env.KONTIKI_FLIPS ?? 200);

/**
 * Flips one random bit in one file under `directory`. Each file is equally likely. Quarantined files are
 * skipped, because they are never read.
 *
 * @returns A description of the file and the byte offset.
 */
function flipRandomBit(directory: string, integer: (from: number, to: number) => number): string {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((one) => one.isFile())
    .map((one) => join(one.parentPath, one.name))
    .filter((path) => statSync(path).size > 0 && !path.includes('/damaged-'))
    .sort();
  const path = files[integer(0, files.length)] ?? '';
  const at = integer(0, statSync(path).size);
  const file = openSync(path, 'r+');
  try {
    const byte = Buffer.alloc(1);
    readSync(file, byte, 0, 1, at);
    writeSync(file, Buffer.of(byte.readUInt8(0) ^ (1 << integer(0, 8))), 0, 1, at);
  } finally {
    closeSync(file);
  }
  return `${path.slice(directory.length + 1)} byte ${at}`;
}

it.each(['files', 'level'] as const)(
  `${FLIPS} bit flips on stopped replicas lose no acknowledged write: %s`,
  async (backend) => {
    const { integer } = seeded(seed);
    const directory = mkdtempSync(join(tmpdir(), 'kontiki-bits-'));
    const cluster = new DirectoryCluster(directory, backend);
    const outcomeCounts = new Map<string, number>();
    const count = (outcome: string): void => {
      outcomeCounts.set(outcome, (outcomeCounts.get(outcome) ?? 0) + 1);
    };
    try {
      await Promise.all(ids.map((id) => cluster.open(id)));
      await cluster.write(300);
      for (let flip = 0; flip < FLIPS; flip += 1) {
        const victim: Id = ids[integer(0, ids.length)] ?? 'n1';
        await cluster.close(victim);
        const location = flipRandomBit(cluster.directoryOf(victim), integer);
        await cluster.write(5);
        const kind = location.replace(/[0-9]+/g, '#').replace(/ byte.*/, '');
        try {
          await cluster.open(victim);
        } catch (error) {
          // Any other error counts as a crash without a clear message.
          if (!(error instanceof StorageRefused))
            throw new Error(`${victim} failed to open after a bit flip in ${location}`, { cause: error });
          expect(error.message, location).toMatch(new RegExp(`${directory}|replica ${victim}`));
          count(`${kind}: refused as ${error.reason}, wiped, rejoined as a new server`);
          rmSync(cluster.directoryOf(victim), { recursive: true });
          await cluster.open(victim);
          await cluster.waitUntilRecovered(victim);
          continue;
        }
        await cluster.waitUntilRecovered(victim);
        const { node, outcomes = [] } = cluster.running.get(victim) ?? {};
        const isFound = (node?.metrics().raft_damage_found_total ?? 0) > 0;
        if (isFound) expect(outcomes, location).not.toEqual([]);
        count(`${kind}: ${outcomes.join(', ') || 'no effect'}`);
        await cluster.write(20);
      }
      for (const id of ids) {
        await cluster.waitUntilRecovered(id);
        const one = cluster.running.get(id);
        expect(one && cluster.missingOn(one), id).toEqual([]);
      }
    } finally {
      console.log(
        `${backend}, seed ${seed}\n${[...outcomeCounts]
          .sort()
          .map(([what, times]) => `${String(times).padStart(5)}  ${what}`)
          .join('\n')}`,
      );
      await Promise.allSettled(ids.map((id) => cluster.close(id)));
    }
    rmSync(directory, { recursive: true });
  },
);
