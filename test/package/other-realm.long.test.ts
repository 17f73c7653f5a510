// Vitest's environment `jsdom` replaces `Uint8Array` and `ArrayBuffer`, so that a `Buffer` is no instance of them.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { cases } from './other-realm-cases.mjs';

it.each(Object.keys(cases))(
  '%s: bytes are recognized when their global classes come from another realm',
  async (name) => {
    const program = join(import.meta.dirname, 'other-realm.mjs');
    const { stdout } = await promisify(execFile)(process.execPath, [program, name, temporaryFolder()]);
    expect(stdout).toBe('passed\n');
  },
);
