import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';

/**
 * Reads a file in `test/fixtures`. With `MAKE_GOLDEN=1`, a missing file is first written with the result of `record`.
 * An existing one is never replaced: a changed format needs a new version and a new file.
 */
export async function goldenFile(
  name: string,
  record: () => string | Uint8Array | Promise<string | Uint8Array>,
): Promise<Buffer> {
  const url = new URL(`fixtures/${name}`, import.meta.url);
  if (process.env.MAKE_GOLDEN === '1' && !existsSync(url)) {
    mkdirSync(new URL('.', url), { recursive: true });
    writeFileSync(url, await record());
  }
  return readFileSync(url);
}
