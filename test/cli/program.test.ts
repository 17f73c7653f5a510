import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { Runner } from '../../cli/lab/scenarios/world.ts';
import { defineProgram, runProgram } from '../../cli/program.ts';
import { scenarioJsonSchema } from '../../lab/scenarios/parser/json-schema.ts';
import { testMachine } from '../lab/cli/test-machine.ts';
import { passedRun } from '../lab/report/run-results.ts';
import { noRunner, type Outcome, outcomeOf } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';
import { skipOnWindows } from '../windows.ts';

async function kontiki(...args: string[]): Promise<Outcome & { seeds: number[] }> {
  const machine = testMachine();
  const seeds: number[] = [];
  const runner: Runner = async (scenario, { seed }) => {
    seeds.push(seed);
    return passedRun({ scenario: scenario.name, file: scenario.file, seed });
  };
  const code = await runProgram(args, machine, async () => runner);
  return { ...outcomeOf(code, machine), seeds };
}

function scenarioFile(name = 'one.yaml'): string {
  const path = join(temporaryFolder(), name);
  writeFileSync(path, 'duration: 5s\n');
  return path;
}

describe('the command line', () => {
  it.each([[['--help']], [['-h']], [['run', '--help']], [['schema', '--help']], [['--version']]])(
    'prints the help or the version to stdout and exits with 0, given %j',
    async (args) => {
      const { code, out, err } = await kontiki(...args);
      expect(code).toBe(0);
      expect(out).not.toBe('');
      expect(err).toBe('');
    },
  );

  it("lists the operators' commands before the lab's", async () => {
    const { out } = await kontiki('help', '--all');
    expect(out.match(/^ {2}(status|recover|demo|run|fuzz)\b/gm)?.join('')).toBe(
      '  status  recover  demo  run  fuzz',
    );
  });

  it('fits its help on one screen, and names only commands that exist', async () => {
    const { out } = await kontiki('--help');
    expect(out).toMatch(/^(.{0,80}\n){1,23}$/);
    const names = out.match(/(?<=^ {2})\w+, \w+/gm).flatMap((pair) => pair.split(', '));
    for (const name of names) expect((await kontiki('help', name)).code, name).toBe(0);
    expect(names).toEqual(expect.arrayContaining(['demo', 'fuzz']));
    expect(out).toContain('Raft library');
  });

  it('has an example in the help of every command', async () => {
    const { commands } = defineProgram(
      testMachine(),
      noRunner,
      async () => {},
      () => {},
    );
    const paths = commands.flatMap((one) => [
      [one.name()],
      ...one.commands.map((sub) => [one.name(), sub.name()]),
    ]);
    for (const path of paths)
      expect
        .soft((await kontiki('help', ...path)).out.includes(`\n  kontiki ${path.join(' ')}`), path.join(' '))
        .toBe(true);
  });

  it('prints the package version', async () => {
    const manifest: { version: string } = JSON.parse(
      readFileSync(new URL('../../package.json', import.meta.url), 'utf8'),
    );
    expect((await kontiki('--version')).out).toBe(`${manifest.version}\n`);
  });

  it('lists the exit codes in the help of `kontiki run`', async () => {
    expect((await kontiki('run', '--help')).out).toContain(
      'Exit codes:\n  0    all runs passed\n  1    violation, or an inconclusive run\n  2    invalid input',
    );
  });

  it.each([
    [[], 'Usage: kontiki'],
    [['walk'], "unknown command 'walk'"],
    [['--sed'], "unknown option '--sed'"],
    [['run'], 'found no scenario file'],
    [['run', '--json'], "option '--json <file>' argument missing"],
    [['schema', 'extra'], 'too many arguments'],
    [['member'], 'Usage: kontiki member'],
    [['member', 'walk'], "unknown command 'walk'"],
    [['help', 'walk'], "unknown command 'walk'"],
    [['completion', 'constructor'], 'found the unknown shell constructor, expected one of bash, zsh, fish'],
    [['init', ''], 'found an empty argument for the folder of init'],
    [['kv', 'del', '--prefix='], 'found an empty argument after --prefix'],
    [['kv', 'del', '--prefix', '--group=a'], 'found --group=a after --prefix, expected a value'],
    [['status', '--group', 'a', '--group=b'], 'found --group twice'],
    [['fuzz', '--runs', '1', '--runs', 'the-last-value'], 'the-last-value'],
    [['snapshot', '--endpoints', 'a=127.0.0.1:1,b=127.0.0.1'], '--endpoints: '],
    [['snapshot', '--endpoints', 'a=127.0.0.1:1', '--cluster-id', 'x'], '16 hex digits'],
    [['restore', 'monday.backup', '--out', '', '--member', 'n1=n1:1'], 'found an empty argument after --out'],
  ])('%j is refused with exit code 2', async (args, message) => {
    const { code, out, err } = await kontiki(...args);
    expect(code).toBe(2);
    expect(err).toContain(message);
    expect(out).toBe('');
  });

  it('accepts options before or after the scenario file', async () => {
    const file = scenarioFile();
    for (const args of [
      ['run', file, '--seed', '7', '--runs', '2'],
      ['run', '--seed=7', '--runs=2', file],
      ['run', '--runs', '2', file, '--seed', '7'],
    ]) {
      const { code, seeds } = await kontiki(...args);
      expect(code).toBe(0);
      expect(seeds).toEqual([7, 8]);
    }
  });

  it('reports unknown options together with other problems', async () => {
    const { code, err } = await kontiki('run', scenarioFile(), '--turbo', '--run', '3', '--seed', '-4');
    expect(code).toBe(2);
    expect(err.split('\n')).toEqual([
      '--seed: found "-4", expected an integer from 0 to 4294967295',
      'found the unknown option --turbo, expected one of --app, --machine, --command, --test, --seed, --runs, --set, --jobs, --json, --junit, --report, --no-report, --world, --toxiproxy, --replica, --help',
      'found the unknown option --run, expected one of --app, --machine, --command, --test, --seed, --runs, --set, --jobs, --json, --junit, --report, --no-report, --world, --toxiproxy, --replica, --help; did you mean --runs?',
      'Nothing was run. See `kontiki run --help` for usage.',
      '',
    ]);
  });

  it('runs a built-in scenario by name, and suggests the name if it is misspelled', async () => {
    const { code, out } = await kontiki('run', 'partition-leader', '--seed', '7');
    expect(code).toBe(0);
    expect(out).toContain('kontiki run partition-leader --seed 7\n');
    const { err } = await kontiki('run', 'partition-leadr');
    expect(err).toContain('partition-leadr: no such file; did you mean partition-leader?\n');
  });

  it('lists the built-in scenarios, one per line', async () => {
    const { out } = await kontiki('list');
    const shipped = readdirSync(new URL('../../scenarios', import.meta.url)).filter(
      (name) => name !== 'found',
    );
    const names = out
      .trimEnd()
      .split('\n')
      .map((line) => line.split(' ')[0]);
    expect(names.map((name) => `${name}.yaml`).sort()).toEqual(shipped.sort());
    expect(out).toMatch(
      /^baseline +--app --machine --command +No faults are injected, so one leader serves the entire run\.$/m,
    );
    expect(out).toMatch(/^remove-leader +--machine +The leader/m);
  });

  it('prints the same help for `help <command>` as for `--help`', async () => {
    expect(await kontiki('help', 'run')).toEqual(await kontiki('run', '--help'));
    expect(await kontiki('help', 'member', 'add')).toEqual(await kontiki('member', 'add', '--help'));
    expect(await kontiki('help', 'help')).toEqual(await kontiki('help', '--help'));
    expect(await kontiki('help')).toEqual(await kontiki('--help'));
  });

  it('`kontiki demo` narrates a partition, a crash and the resulting elections, and finds no violation', async () => {
    const { code, out } = await kontiki('demo');
    expect(code).toBe(0);
    const [, cutOff] = /partition: (n\d) cut off from/.exec(out) ?? [];
    expect(out).toMatch(new RegExp(`the partition heals\\n.*${cutOff} follows n\\d\\n`));
    const [, killed] = /crash: (n\d)/.exec(out) ?? [];
    expect(out).toMatch(new RegExp(`${killed} restarts`));
    expect(out.match(/is elected leader/g)).toHaveLength(3);
    expect(out).toContain('found no violation');
  });

  it.for([
    ['kontiki qx', 'qx'],
    ['kontiki ve', 'verify'],
    ['kontiki member pro', 'promote'],
    ['kontiki member add n4 --lea', '--learner'],
    ['kontiki run partition-l', 'partition-leader'],
    ['kontiki recover --con', '--confirm'],
  ] as const)('completes `%s` in bash', async ([line, completed], context) => {
    skipOnWindows(context, '`bash` may be missing there, or may start WSL');
    const { out } = await kontiki('completion', 'bash');
    const args = line.split(' ');
    const script = `${out}
      COMP_WORDS=(${args.join(' ')}); COMP_CWORD=${args.length - 1}
      _kontiki; echo "\${COMPREPLY[*]:-${args.at(-1)}}"`;
    expect(execFileSync('bash', ['-c', script], { encoding: 'utf8' }).trim()).toBe(completed);
  });

  it('treats arguments after -- as files', async () => {
    expect((await kontiki('run', '--', scenarioFile())).code).toBe(0);
  });

  it('prints the JSON Schema of scenario files', async () => {
    expect(await kontiki('schema')).toMatchObject({ code: 0, out: scenarioJsonSchema(), err: '' });
  });
});
