import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { kontiki } from '../../../support/cli.ts';
import { temporaryFolder } from '../../../support/folders.ts';

const WRITE = '{"input":{"op":"write","key":"é","value":1},"call":1,"return":4}';
const read = (output: unknown): string =>
  `{"input":{"op":"read","key":"é"},"output":${output},"call":6,"return":9,"client":2}`;

function saved(content: string | Uint8Array, name = 'calls.jsonl'): string {
  const file = join(temporaryFolder(), name);
  writeFileSync(file, content);
  return file;
}

const check = (content: string | Uint8Array, ...options: string[]) =>
  kontiki('check-history', saved(content), '--model', 'registers', ...options);

it.each([
  ['lines', `${WRITE}\n${read(1)}\n`],
  ['a byte order mark, CRLF and blank lines', `\ufeff${WRITE}\r\n\r\n  ${read(1)}`],
  ['two concatenated files in any order', `\ufeff${read(1)}\n\ufeff${WRITE}\n`],
  ['an indented array', JSON.stringify([JSON.parse(WRITE), JSON.parse(read(1))], null, 2)],
])('a history with %s passes', async (_, text) => {
  expect(await check(text)).toEqual({
    code: 0,
    out: 'linearizable: 2 calls on 1 key, 0 without an answer\n',
    err: '',
  });
});

it('a violation names its lines, and is drawn in the report', async () => {
  const report = join(temporaryFolder(), 'violation.html');
  expect((await check(`${WRITE}\n${read(1)}`, '--report', report)).code).toBe(0);
  expect(existsSync(report)).toBe(false);
  const { code, out } = await check(`${WRITE}\n\n${read(null)}`, '--report', report);
  expect(code).toBe(1);
  expect(out).toMatch(/\(line 1, from 1 to 4\)\n.*returned null \(line 3, from 6 to 9\)\n$/);
  expect(readFileSync(report, 'utf8')).toContain('line 3, from 6 to 9');
});

it('times in nanoseconds and large ids are not rounded', async () => {
  const inNanoseconds = (text: string): string =>
    text.replace(/("call":|"return":)/g, '$1179000000000000000');
  expect((await check(inNanoseconds(`${WRITE}\n${read(null)}`))).code).toBe(1);
  const write = WRITE.replace('"value":1', '"value":9007199254740993');
  expect((await check(`${write}\n${read('9007199254740992')}`)).code).toBe(1);
  expect((await check(`${write}\n${read('9007199254740993')}`)).code).toBe(0);
});

it.each([
  [read(1).slice(0, 30), 'line 2 is not JSON'],
  ['null', 'line 2: expected an object with `input`'],
  [
    read(1).replace('"call":6', '"call":"10:00"'),
    "line 2: expected a number as the time `call`, found '10:00'",
  ],
  [
    read(1).replace('"return":9', '"return":-1'),
    'line 2: expected a number of at least 6 as the time `return`',
  ],
  [read(1).replace('"return"', '"end"'), 'line 2: found an `output` without the time `return`'],
  [read(1).replace('"read"', '"get"'), 'line 2: expected "read", "write" or "cas"'],
  [WRITE.replace('value', 'val'), 'line 2: a write needs `input.value`'],
  [
    WRITE.replace('"write"', '"cas","expected":null'),
    'line 2: expected true or false as the `output` of a cas',
  ],
])('the line %s is refused with its number', async (line, message) => {
  expect(await check(`${WRITE}\n${line}\n`)).toMatchObject({
    code: 2,
    out: '',
    err: expect.stringContaining(message),
  });
});

it('an empty file, UTF-16, and a report that would replace a history are refused', async () => {
  expect(await check('\n')).toMatchObject({ code: 2, err: expect.stringContaining('has no calls') });
  expect(await check(Buffer.from(`\ufeff${WRITE}`, 'utf16le'))).toMatchObject({
    code: 2,
    err: expect.stringContaining('UTF-8'),
  });
  expect((await check(WRITE, '--report', saved(WRITE))).code).toBe(2);
});

it('a search that exceeds --steps is undecided', async () => {
  const writes = [1, 2, 3].map(
    (at) => `{"input":{"op":"write","value":${at}},"call":${2 * at},"return":${2 * at + 1}}`,
  );
  expect(await check(writes.join('\n'), '--steps', '1')).toMatchObject({
    code: 4,
    out: expect.stringContaining('raise --steps'),
  });
});

it('a module can be the model', async () => {
  const file = saved(
    '{"input":2,"output":2,"call":0,"return":1}\n{"input":3,"output":5,"call":2,"return":3}',
  );
  const withModel = (source: string) => kontiki('check-history', file, '--model', saved(source, 'model.mjs'));
  expect(
    (await withModel('export default { init: () => 0, step: (sum, n) => [sum + n, sum + n] };')).code,
  ).toBe(0);
  expect((await withModel('export const init = () => 1, step = (sum, n) => [sum + n, sum + n];')).code).toBe(
    1,
  );
  expect(await withModel('export default { init: () => 0, step: (sum) => sum.a.b };')).toMatchObject({
    code: 2,
    err: expect.stringContaining('the model failed'),
  });
  expect(await withModel('export default 1;')).toMatchObject({
    code: 2,
    err: expect.stringContaining('expected a model'),
  });
  expect((await kontiki('check-history', file, '--model', 'register')).err).toContain(
    'expected `registers` or the file',
  );
});
