import { cpSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { beforeAll, expect, it } from 'vitest';
import { sizes } from '../../../src/platform/sizes.ts';
import { withRows } from '../../cli/operate/rows/shop-operator.ts';
import { temporaryFolder, temporaryFolderForFile } from '../../support/folders.ts';
import { Archiver } from './archiver.ts';

const original = temporaryFolderForFile();
/** The date of each moment, and its rows. */
const moments = [];
let files = [];

beforeAll(async () => {
  const { archiveFileBytes } = sizes;
  sizes.archiveFileBytes = 900;
  await withRows(async ({ api, cluster }) => {
    const archiver = new Archiver(cluster, original);
    const known = [{ date: 0, rows: [] }];
    for (let run = 0; run < 3; run += 1) {
      const stop = await archiver.start();
      for (let step = 0; step < 6; step += 1) {
        const date = archiver.now;
        await api.put({ id: step % 4, run, text: 'KTKA'.repeat(20 * step) });
        known.push({ date, rows: await api.items() });
        await archiver.moment();
      }
      await stop();
    }
    const catalogue = await archiver.catalogue();
    for (const series of catalogue.series)
      for (const span of (await catalogue.survey(series)).spans)
        for (const { date } of span.moments) {
          // A write and a barrier can overlap, so the archive itself says which of the two states a moment has.
          const rows = await archiver.itemsAt(date);
          expect(
            known
              .filter((one) => one.date <= date)
              .slice(-2)
              .map((one) => one.rows),
          ).toContainEqual(rows);
          moments.push({ date, rows, file: span.name, backup: series.base.backup });
        }
    files = archiver.files();
  }).finally(() => Object.assign(sizes, { archiveFileBytes }));
  expect(new Set(moments.map(({ backup }) => backup)).size).toBeGreaterThan(2);
});

function copy(folder = temporaryFolder()) {
  rmSync(folder, { recursive: true });
  cpSync(original, folder, { recursive: true });
  return new Archiver(null, folder);
}

function spoil({ folder }, { kind, file, at }) {
  const path = `${folder}/${file}`;
  const bytes = readFileSync(path);
  const offset = Math.floor(at * (bytes.length - 1));
  if (kind === 'remove') rmSync(path);
  else if (kind === 'cut') truncateSync(path, offset);
  else
    writeFileSync(
      path,
      kind === 'zeros'
        ? bytes.fill(0, offset, Math.min(bytes.length, offset + 512))
        : bytes.fill(bytes[offset] ^ 4, offset, offset + 1),
    );
}

it('after any damage, a read gives the right rows or a refusal, and other series stay whole', async () => {
  const fault = fc.record({
    kind: fc.constantFrom('remove', 'cut', 'flip', 'zeros'),
    file: fc.constantFrom(...files),
    at: fc.nat(1000).map((part) => part / 1000),
  });
  const folder = temporaryFolder();
  let refusals = 0;
  const property = fc.asyncProperty(
    fc.uniqueArray(fault, { minLength: 1, maxLength: 3, selector: ({ file }) => file }),
    fc.array(fc.tuple(fc.nat(moments.length - 1), fc.constantFrom(0, 1, 400)), {
      minLength: 4,
      maxLength: 4,
    }),
    async (faults, reads) => {
      const archiver = copy(folder);
      for (const one of faults) spoil(archiver, one);
      const isSpoiled = (name) => faults.some(({ file }) => file === name);
      const lastRangeEnd = Math.max(...(await archiver.ranges()).map(({ to }) => to));
      for (const [position, laterMs] of reads) {
        const { date, rows, backup } = moments[position];
        const found = await archiver.itemsAt(date + laterMs).catch((error) => error);
        if (found instanceof Error) {
          refusals += 1;
          expect(found).toMatchObject({
            name: 'RecoveryRefused',
            message: expect.stringMatching(/nearest moment|no intact moment|no moment yet/),
          });
          const needed = moments.filter((one, at) => one.backup === backup || at === position + 1);
          expect(isSpoiled(backup) || needed.some(({ file }) => isSpoiled(file))).toBe(true);
        } else if (date <= lastRangeEnd) expect(found).toEqual(rows);
        else {
          // The loss of the archive's end cannot be told from a copy that was made earlier.
          expect(isSpoiled(moments.at(-1).file)).toBe(true);
          expect(found).toEqual(moments.find((one) => one.date === lastRangeEnd).rows);
        }
      }
    },
  );
  await fc.assert(property, { numRuns: 60, seed: Number(process.env.KONTIKI_SEED ?? 1) });
  expect(refusals).toBeGreaterThan(10);
});

it('a torn end loses only the latest moments, and is no damage', async () => {
  const archiver = copy();
  spoil(archiver, { kind: 'cut', file: moments.at(-1).file, at: 0.999 });
  expect(await archiver.itemsAt()).toEqual(moments.at(-2).rows);
  expect((await archiver.contents()).damage).toEqual([]);
});

it('damage before the latest moment refuses it, instead of giving an earlier one', async () => {
  const archiver = copy();
  spoil(archiver, { kind: 'flip', file: moments.at(-1).file, at: 0.01 });
  await expect(archiver.itemsAt()).rejects.toThrow(
    /cannot return to its latest moment, because .*damaged.* The nearest moment is --at/,
  );
});

it('a missing series in the middle is listed as damage, with its gap', async () => {
  const archiver = copy();
  const lost = moments.find(({ backup }) => backup !== moments[0].backup).backup;
  for (const name of new Set(moments.flatMap(({ file, backup }) => (backup === lost ? [file, backup] : []))))
    rmSync(`${archiver.folder}/${name}`);
  expect(await archiver.contents()).toMatchObject({
    clusters: [{ ranges: [{ gap: null }, { gap: 'damage' }] }],
    damage: [expect.stringMatching(/entries is missing$/)],
  });
});
