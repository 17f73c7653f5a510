import { readFile } from 'node:fs/promises';
import { metricCatalogue } from 'kontiki';
import { expect, it } from 'vitest';
import { exitCode } from '../../lab/cli/exit-code.ts';
import { runProgram } from '../../lab/cli/program.ts';
import surface from '../fixtures/0.1.0-1/surface.json' with { type: 'json' };
import { testMachine } from '../lab/cli/test-machine.ts';

// What programs and scripts written against 0.1.0-1 take from it (docs/promises.md). What is new is fine.

const root = new URL('../../', import.meta.url);

it('every entry of the package exports what it did, and classes have their methods', async () => {
  const { exports: entries } = JSON.parse(await readFile(new URL('package.json', root), 'utf8'));
  const gone: string[] = [];
  for (const [entry, exported] of Object.entries(surface.modules)) {
    const built: string = entries[entry]?.default ?? '';
    const source = new URL(built.replace('./dist/', './').replace(/\.js$/, '.ts'), root);
    const found = await import(source.href).catch(() => ({}));
    for (const [name, was] of Object.entries(exported)) {
      const what = `${entry.replace('.', 'kontiki')}: ${name}`;
      const is = typeof found[name];
      if (is !== (typeof was === 'string' ? was : 'function')) gone.push(`${what}, now ${is}`);
      else if (typeof was !== 'string')
        gone.push(...methodsGone(found[name], was).map((one) => `${what}: ${one}`));
    }
  }
  expect(gone, 'a program that imports or calls these does not work any more').toEqual([]);
});

/** @param methods - of an instance, or `static` ones. */
function methodsGone(found: { readonly prototype: object }, methods: readonly string[]): string[] {
  return methods.filter((method) => {
    const name = method.replace('static ', '');
    return !(name in (name === method ? found.prototype : found));
  });
}

it('every metric has its name, its kind, its unit and its labels', () => {
  expect(metricCatalogue, 'dashboards and alerts lose these').toMatchObject(surface.metrics);
});

it('the command line has its commands and flags', async () => {
  const gone: string[] = [];
  for (const [command, flags] of Object.entries(surface.commands)) {
    const machine = testMachine();
    const code = await runProgram([command, '--help'], machine, () => Promise.reject(new Error('no run')));
    const help = machine.printed.join('');
    if (code !== 0) gone.push(`kontiki ${command}`);
    else
      gone.push(...flags.filter((flag) => !help.includes(flag)).map((flag) => `kontiki ${command} ${flag}`));
  }
  expect(gone, 'scripts that say these fail').toEqual([]);
});

it('exit codes say what they said', () => {
  expect(exitCode, 'scripts that look at the exit code misjudge').toMatchObject(surface.exitCode);
});
