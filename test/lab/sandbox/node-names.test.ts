// A new release of Node.js can add a clock, a random source or a way to do I/O. The sandbox would let wrong code pass with it, so
// these tests fail until someone has classified each new name in node-names.yaml.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parse } from 'yaml';

/** These modules export the names of another one, which has the same classes. */
const ALIASES = ['node:sys', 'node:assert/strict', 'node:path/posix', 'node:path/win32'];
/** Only macOS has these functions. */
const ABSENT = process.platform === 'darwin' ? [] : ['node:fs lchmod', 'node:fs lchmodSync'];

const output = execFileSync(process.execPath, ['--no-warnings', join(import.meta.dirname, 'list-names.mjs')]);
const real = JSON.parse(String(output))
  .filter(({ owner }) => !ALIASES.includes(owner))
  .map(({ owner, name, layers }) => ({ key: `${owner} ${name}`, layers }));

const groups = parse(readFileSync(join(import.meta.dirname, 'node-names.yaml'), 'utf8'));
const classified = groups.flatMap((group) =>
  Object.entries(group.names).flatMap(([owner, names]) =>
    names.split(' ').map((name) => [`${owner} ${name}`, group]),
  ),
);
const groupOf = new Map(classified);

it('the listing has the globals, the exports of the built-in modules, and the members of their objects', () => {
  expect(real.map(({ key }) => key)).toEqual(
    expect.arrayContaining([
      'globalThis Temporal',
      'node:util throttle',
      'node:sqlite backup',
      'navigator locks',
    ]),
  );
});

it('every name of Node.js is classified', () => {
  expect(real.map(({ key }) => key).filter((key) => !groupOf.has(key))).toEqual([]);
});

it('no name is classified twice, and each has a known treatment', () => {
  expect(groupOf.size).toBe(classified.length);
  expect(new Set(groups.map(({ treatment }) => treatment))).toEqual(
    new Set(['simulated', 'refused', 'harmless', 'unseen']),
  );
});

it('the sandbox replaces each name for the code that its class names', () => {
  const unreplaced = real.filter(({ key, layers }) => {
    const replacedFor = groupOf.get(key)?.replacedFor;
    return replacedFor !== undefined && !layers.includes(replacedFor) && !ABSENT.includes(key);
  });
  expect(unreplaced).toEqual([]);
});
