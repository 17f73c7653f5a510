import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { cell, defineStateMachine } from 'kontiki';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { loadersFor, withSourceFallback } from '../../src/service/inputs/tsx.ts';
import { temporaryFolder } from '../support/folders.ts';
import { moduleWith, started } from './support.ts';

const ADVICE = 'start({ module: { machine } })';

it("an imported definition runs on the application's thread, and a client instance takes it too", async () => {
  const seen: number[] = [];
  const machine = defineStateMachine({
    replicate: 'writes',
    tables: { total: cell(0) },
    commands: { note: (db, amount: number) => db.total.set(seen.push(amount)) },
    queries: {},
  });
  const member = await started({ temporary: true, insecure: true, module: { machine } });
  const client = await started({ role: 'client', endpoints: `local=${member.address}`, module: { machine } });
  await machine.bind(member.machine()).note(5);
  await machine.bind(client.machine()).note(6);
  expect(seen).toEqual([5, 6]);
});

describe.each(['worker', 'main'] as const)('on the %s thread', (thread) => {
  it.each([
    ['a missing file', () => join(temporaryFolder(), 'counter.js')],
    ['a path alias', () => moduleWith("export { machine } from '@/counter';")],
    ['syntax that needs a compiler', () => moduleWith('export enum Step { Large }')],
    ["a bundler's asset", () => new URL('data:video/mp2t;base64,AAAA')],
  ])('the error for %s names the call that needs no file', async (_, moduleOf) => {
    await expect(started({ temporary: true, thread, module: moduleOf() })).rejects.toThrow(ADVICE);
  });

  it.each([
    ["throw new Error('Cannot find module 7 of the course');", 'module 7'],
    ['JSON.parse(undefined);', 'JSON'],
    ["JSON.parse('');", 'JSON'],
    ["JSON.parse('{a}');", 'JSON'],
  ])("the error of the module's own code `%s` gets no such advice", async (code, expected) => {
    const module = moduleWith(code);
    const { message } = await started({ temporary: true, thread, module }).catch((error) => error);
    expect(message).toContain(expected);
    expect(message).not.toContain(ADVICE);
  });
});

it('only a missing JavaScript file falls back to its source, and only under tsx', () => {
  const folder = temporaryFolder();
  const urlOf = (name: string) => pathToFileURL(join(folder, name)).href;
  for (const name of ['a.ts', 'b.mts', 'both.ts', 'both.js']) writeFileSync(join(folder, name), '');
  const given = ['a.js', 'b.mjs', 'both.js', 'neither.js'].map(urlOf);
  expect(given.map(withSourceFallback)).toEqual(given);
  vi.stubEnv('NODE_OPTIONS', '--import tsx');
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(given.map(withSourceFallback)).toEqual(['a.ts', 'b.mts', 'both.js', 'neither.js'].map(urlOf));
  expect(loadersFor(urlOf('both.js'))).toEqual([]);
});
