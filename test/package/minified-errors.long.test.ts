// A framework's build can give its start-up file and its routes each a minified copy of Kontiki.
import { execFileSync } from 'node:child_process';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'rolldown';
import { expect, it } from 'vitest';
import { DIST } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';

const PROGRAM = `
import * as first from './first.mjs';
import * as second from './second.mjs';
const ARGUMENTS = {
  InvalidOptions: [['a problem']],
  PlacementIncomplete: [[]],
  SqlError: [{ message: 'full', code: 'SQLITE_FULL' }],
};
const describe = (error) => ({
  name: error.name,
  classes: Object.keys(second).filter((name) => error instanceof second[name]),
});
const results = {};
for (const [name, type] of Object.entries(first)) {
  const given = ARGUMENTS[name] ?? ['closed', 'text', 'text'];
  class SoldOut extends second[name] {}
  results[name] = { ...describe(new type(...given)), isSoldOut: new type(...given) instanceof SoldOut };
}
class SoldOut extends first.CommandRefused {}
console.log(JSON.stringify({ results, subclass: describe(new SoldOut('sold out')) }));`;

/** Returns the error classes of the library. No application bundles the lab. */
async function exportedErrors() {
  const { exports } = JSON.parse(readFileSync(join(DIST, '../package.json'), 'utf8'));
  const errors = new Map<string, { type: ErrorConstructor; entry: string }>();
  for (const path of Object.keys(exports).filter((path) => exports[path].types?.startsWith('./dist/src/'))) {
    const entry = path.replace('.', 'kontiki');
    for (const [name, type] of Object.entries<ErrorConstructor>(
      await import(join(DIST, '..', exports[path].default)),
    ))
      if (type?.prototype instanceof Error) errors.set(name, { type, entry });
  }
  return [...errors];
}

it("every exported error keeps its name and its classes between two minified copies, as does a user's subclass", async () => {
  const errors = await exportedErrors();
  expect(errors.length).toBeGreaterThan(40);
  const cwd = temporaryFolder(DIST);
  writeFileSync(
    join(cwd, 'entry.mjs'),
    errors.map(([name, { entry }]) => `export { ${name} } from '${entry}';`).join(''),
  );
  const output = { file: join(cwd, 'first.mjs'), minify: true, codeSplitting: false };
  await build({ cwd, input: 'entry.mjs', platform: 'node', logLevel: 'silent', output });
  copyFileSync(output.file, join(cwd, 'second.mjs'));
  writeFileSync(join(cwd, 'main.mjs'), PROGRAM);

  const { results, subclass } = JSON.parse(
    execFileSync(process.execPath, ['main.mjs'], { cwd, encoding: 'utf8' }),
  );
  // The abstract class has no instances of its own.
  for (const [name, { type }] of errors.filter(([name]) => name !== 'KontikiError')) {
    const bases = errors.filter(
      ([, other]) => other.type === type || Object.prototype.isPrototypeOf.call(other.type, type),
    );
    expect
      .soft(results[name])
      .toEqual({ name, classes: bases.map(([base]) => base).sort(), isSoldOut: false });
  }
  expect(subclass).toEqual({ name: 'SoldOut', classes: ['CommandRefused', 'KontikiError'] });
});
