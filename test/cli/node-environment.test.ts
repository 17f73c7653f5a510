import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { FileRefused } from '../../cli/environment.ts';
import { nodeEnvironment, supportsColour } from '../../cli/node-environment.ts';
import { temporaryFolder } from '../support/folders.ts';
import { skipOnWindows } from '../windows.ts';

describe('whether output is coloured, given', () => {
  it.each([
    ['a terminal', true, {}, true],
    ['a pipe', false, {}, false],
    ['a terminal with NO_COLOR', true, { NO_COLOR: '1' }, false],
    ['a dumb terminal', true, { TERM: 'dumb' }, false],
    ['a pipe with FORCE_COLOR', false, { FORCE_COLOR: '1' }, true],
    ['a terminal with FORCE_COLOR=0', true, { FORCE_COLOR: '0' }, false],
    ['NO_COLOR and FORCE_COLOR', true, { NO_COLOR: '1', FORCE_COLOR: '1' }, false],
  ])('%s', (_, terminal, env, shown) => {
    expect(supportsColour(terminal, { TERM: 'xterm', ...env })).toBe(shown);
  });
});

describe('prepareFile', () => {
  const { prepareFile } = nodeEnvironment();

  it('replaces an existing file only when `commit()` is called', () => {
    const folder = temporaryFolder();
    const path = join(folder, 'a.json');
    writeFileSync(path, 'old');
    const prepared = prepareFile(path);
    expect(readFileSync(path, 'utf8')).toBe('old');
    prepared.commit('new');
    prepared.abandon();
    expect(readFileSync(path, 'utf8')).toBe('new');
    expect(readdirSync(folder)).toEqual(['a.json']);
  });

  it('leaves no file behind after `abandon()`', () => {
    const folder = temporaryFolder();
    const prepared = prepareFile(join(folder, 'a.json'));
    prepared.abandon();
    prepared.abandon();
    expect(readdirSync(folder)).toEqual([]);
  });

  it('makes `commit()` throw if a directory has appeared at the output path, and leaves no temporary file', () => {
    const folder = temporaryFolder();
    const path = join(folder, 'a.json');
    const prepared = prepareFile(path);
    mkdirSync(path);
    expect(() => prepared.commit('text')).toThrow(FileRefused);
    prepared.abandon();
    expect(readdirSync(folder)).toEqual(['a.json']);
    expect(readdirSync(path)).toEqual([]);
  });

  it('writes directly to a device, instead of replacing it with a temporary file', (context) => {
    skipOnWindows(context, 'it has no /dev');
    const prepared = prepareFile('/dev/null');
    prepared.commit('text');
    prepared.abandon();
    expect(readdirSync('/dev').filter((name) => name.startsWith('null.'))).toEqual([]);
  });

  it.each([
    [
      'a path in a missing directory',
      'none/a.json',
      /none.a\.json: the directory .*none does not exist; create it first$/,
    ],
    ['a path below a file', 'file/a.json', /file.a\.json: .*file is not a directory$/],
    ['a path that is a directory', '.', /: found a directory, expected a file to write$/],
  ])('refuses %s', (_, path, message) => {
    const folder = temporaryFolder();
    writeFileSync(join(folder, 'file'), '');
    expect(() => prepareFile(join(folder, path))).toThrow(message);
  });
});

describe('onInterrupt', () => {
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  it.each(signals)('calls back once on the signal %s, and not after the listener is removed', (signal) => {
    const listeners = () => signals.map((name) => process.listenerCount(name));
    const before = listeners();
    const calls: number[] = [];
    const env = nodeEnvironment();
    env.onInterrupt(() => calls.push(1));
    const stop = env.onInterrupt(() => calls.push(2));
    stop();
    process.emit(signal);
    expect(calls).toEqual([1]);
    // No listener may remain, so that a second signal kills the process.
    expect(listeners()).toEqual(before);
  });
});

describe('writing a new file', () => {
  const { writeNewFile } = nodeEnvironment();

  it('appends a number instead of overwriting an existing file', () => {
    const folder = join(temporaryFolder(), 'reports');
    expect(['a', 'b', 'c'].map((text) => writeNewFile(folder, 'run.html', text))).toEqual([
      join(folder, 'run.html'),
      join(folder, 'run-2.html'),
      join(folder, 'run-3.html'),
    ]);
    expect(readFileSync(join(folder, 'run.html'), 'utf8')).toBe('a');
  });

  it('is refused if the path of its parent folder is a regular file', () => {
    const folder = join(temporaryFolder(), 'reports');
    writeFileSync(folder, '');
    expect(() => writeNewFile(folder, 'run.html', '')).toThrow(FileRefused);
  });
});
