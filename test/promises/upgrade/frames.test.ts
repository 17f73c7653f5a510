import { expect, it } from 'vitest';
import { builtRelease, noHistory, previousRelease } from '../../../tools/releases.ts';
import { goldenFile } from '../../golden-file.ts';
import { fixtures } from '../recordings.ts';

// This build reads and writes the messages of the previous release byte for byte. With MAKE_GOLDEN=1, a missing file is
// recorded by the release itself, from test/fixtures/frame-samples.mjs.

const { codecsOf, recordFrames, parseFrames } = await import(`${fixtures}/frame-samples.mjs`);

const file = await goldenFile(`${previousRelease}/frames.jsonl`, async () => {
  const folder = (await builtRelease(previousRelease)) ?? expect.fail(noHistory);
  return recordFrames((path: string) => import(`${folder}/dist/src/${path}.js`));
});
const frames: { kind: string; meaning: object; hex: string }[] = parseFrames(String(file));
const codecs = await codecsOf((path: string) => import(`${import.meta.dirname}/../../../src/${path}.ts`));

it.for([...new Set(frames.map(({ kind }) => kind))])('every %s has its recorded bytes', (kind) => {
  const { encode, decode } = codecs[kind];
  for (const { meaning, hex } of frames.filter((frame) => frame.kind === kind)) {
    expect(Buffer.from(encode(meaning)).toString('hex'), JSON.stringify(meaning)).toBe(hex);
    const decoded = decode(new Uint8Array(Buffer.from(hex, 'hex')), meaning);
    expect(Buffer.from(encode(decoded)).toString('hex'), JSON.stringify(decoded)).toBe(hex);
  }
});
