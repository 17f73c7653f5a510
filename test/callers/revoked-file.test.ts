import { execFileSync } from 'node:child_process';
import { closeSync, mkdirSync, openSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { revokedOption } from '../../src/service/inputs/revoked-setting.ts';
import { memberSettings } from '../../src/service/settings.ts';
import { Revocations } from '../../src/transport/revocations.ts';
import { temporaryFolder } from '../support/folders.ts';

function fileWith(content) {
  const file = join(temporaryFolder(), 'revoked');
  writeFileSync(file, content);
  return file;
}

const listIn = (file) => new Revocations(revokedOption({ entries: [], file }));
const start = (KONTIKI_REVOKED_FILE) => () =>
  memberSettings({}, { KONTIKI_REVOKED_FILE, KONTIKI_DIRECTORY: temporaryFolder() });

/** Returns the list after the file has had each of these contents. */
function listAfter(first, ...later) {
  const file = fileWith(first);
  const list = listIn(file);
  for (const content of later) {
    writeFileSync(file, content);
    list.reload();
  }
  return { entries: list.entries, problem: list.problem };
}

const doubtful = (entries, problem) => ({ entries, problem: expect.stringMatching(problem) });
const current = (entries) => ({ entries, problem: null });

describe('a doubtful list only adds', () => {
  it.each([[['']], [['\r\n']], [['\ufeff']], [[',\n']], [['', '']], [['<html>', '']]])(
    'a file that becomes blank revives no caller: %j',
    (contents) => expect(listAfter('old\n', ...contents)).toEqual(doubtful(['old'], /has become empty/)),
  );

  it('a comment removes the last entry, and the file may then be blank', () => {
    expect(listAfter('old\n', '', '# none\n')).toEqual(current([]));
    expect(listAfter('old\n', '# none\n', '')).toEqual(current([]));
    expect(listAfter('', '')).toEqual(current([]));
  });

  it.each([
    ['leaked\nworker@2027-01-08T12:00\n', /line 2 of .* is neither NAME nor NAME@DATE/],
    ['# Lost\r\n- worker\r\nleaked', /line 2 of .* is neither/],
    ['\rleaked replaced by shop\r', /line 2 of .* has more text after its entry/],
    [Buffer.from('leaked\n# Müller\n', 'latin1'), /has invalid UTF-8 in line 2/],
  ])('a mistake is named by its line, and the other entries take effect (%#)', (content, problem) => {
    expect(listAfter('old\n', content)).toEqual(doubtful(['leaked', 'old'], problem));
    expect(start(fileWith(content))).toThrow(problem);
  });

  it('a file in UTF-16 keeps the list, and the problem names its encoding', () =>
    expect(listAfter('old\n', Buffer.from('\ufeffleaked\r\n', 'utf16le'))).toEqual(
      doubtful(['old'], /save it as UTF-8/),
    ));

  it('the next correct list replaces what a doubtful one has added', () =>
    expect(listAfter('old\n', '404: x\nNot Found', 'leaked\n')).toEqual(current(['leaked'])));

  it('indentation, commas and comments are no mistakes', () =>
    expect(listAfter('\ufeff  a\t# replaced by shop, in May\r\n\r\nb@2027-01-08, c,\rd')).toEqual(
      current(['a', 'b@2027-01-08', 'c', 'd']),
    ));

  it("the valid entries of a function's list take effect beside an invalid one", () => {
    let entries = ['old'];
    const list = new Revocations(() => entries);
    entries = ['worker@yesterday', 'leaked'];
    list.reload();
    expect(list).toMatchObject(doubtful(['leaked', 'old'], /entry 1 is neither/));
    expect(list.whyEnded({ name: 'leaked', issuedAt: 0, expiresAt: null }, 0)).toContain('was revoked');
  });
});

describe('a file that cannot change', () => {
  function replace(file, content) {
    writeFileSync(`${file}.new`, content);
    renameSync(`${file}.new`, file);
  }

  // Like a mount of one file, the path of a descriptor keeps its file.
  it.runIf(process.platform === 'linux')('a mounted file is current until another replaces it', () => {
    const file = fileWith('old\n');
    const descriptor = openSync(file);
    onTestFinished(() => closeSync(descriptor));
    const [mounted, plain] = [listIn(`/proc/self/fd/${descriptor}`), listIn(file)];
    writeFileSync(file, 'old\nedited\n');
    mounted.reload();
    expect(mounted).toMatchObject(current(['edited', 'old']));

    replace(file, 'leaked\n');
    for (const list of [mounted, plain]) list.reload();
    expect(mounted).toMatchObject(doubtful(['edited', 'old'], /has been replaced.*Mount its folder/));
    expect(plain).toMatchObject(current(['leaked']));
  });

  it.skipIf(process.platform === 'win32')('a pipe, a device or a folder stops a start', () => {
    const pipe = join(temporaryFolder(), 'pipe');
    execFileSync('mkfifo', [pipe]);
    expect(start(pipe)).toThrow('it is a pipe or a device');
    expect(start('/dev/null')).toThrow('it is a pipe or a device');
    expect(start(temporaryFolder())).toThrow('it is a folder');
  });

  it.skipIf(process.platform === 'win32')('the links of a mounted ConfigMap lead to its latest file', () => {
    const folder = temporaryFolder();
    const publish = (version, content) => {
      mkdirSync(join(folder, version));
      writeFileSync(join(folder, version, 'callers'), content);
      symlinkSync(version, join(folder, '..new'));
      renameSync(join(folder, '..new'), join(folder, '..data'));
    };
    publish('first', 'old\n');
    symlinkSync('..data/callers', join(folder, 'callers'));
    const list = new Revocations(revokedOption(start(join(folder, 'callers'))().revoked));
    publish('second', 'leaked\n');
    rmSync(join(folder, 'first'), { recursive: true });
    list.reload();
    expect(list).toMatchObject(current(['leaked']));
  });
});
