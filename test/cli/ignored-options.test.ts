import { Command } from 'commander';
import { expect, it } from 'vitest';
import { addCommand, addParentCommand, type CommandDefinition } from '../../cli/command.ts';
import { fuzz } from '../../cli/lab/fuzzing/commands.ts';
import { status, upgrade } from '../../cli/operate/cluster/commands.ts';
import { hosts, hostsRelease } from '../../cli/operate/hosts/commands.ts';
import { quarantine } from '../../cli/operate/offline/commands.ts';
import { rows } from '../../cli/operate/rows/commands.ts';
import { sqlExport } from '../../cli/operate/sql/commands.ts';
import { explore } from '../../tools/explore/definition.ts';
import { explore as runExplore } from '../lab/explore/run-explore.ts';
import { kontiki } from '../support/cli.ts';

const definitions: CommandDefinition[] = [
  explore,
  fuzz,
  status,
  upgrade,
  hostsRelease,
  quarantine,
  rows,
  sqlExport,
];

/** Parses a command line without running its command, and returns the options about which it has warned. */
async function warnedBy(line: string): Promise<string> {
  let text = '';
  const program = new Command().exitOverride().configureOutput({ writeErr: (more) => (text += more) });
  addParentCommand(program, hosts);
  for (const definition of definitions) addCommand(program, definition, async () => {});
  await program.parseAsync(line.split(' '), { from: 'user' });
  return Array.from(text.matchAll(/^Warning: (\S+) has no effect/gm), ([, option]) => option).join(' ');
}

const NETWORK = '--endpoints e --ca c --cert c --key k --config c --timeout 1s';
const NETWORK_OPTIONS = '--endpoints --ca --cert --key --config --timeout';

it.each([
  ['status --interval 2s', '--interval', 'status --interval 2s --watch'],
  ['upgrade --journal --stamps', '--stamps', 'upgrade 2 --stamps'],
  ['upgrade --command-format 3 --stamps', '--stamps', 'upgrade --command-format 3'],
  ['hosts release h1 --concurrency 4', '--concurrency', 'hosts release h1'],
  ['quarantine data --force', '--force', 'quarantine data --force --delete old'],
  [`rows --backup b ${NETWORK}`, NETWORK_OPTIONS, 'rows --backup b --group g --cluster-id c'],
  [
    `sql-export f --backup b ${NETWORK} --group g --cluster-id c`,
    NETWORK_OPTIONS,
    `sql-export f ${NETWORK} --group g`,
  ],
  ['fuzz --machine m --fail-fast --out o', '--fail-fast', 'fuzz --fail-fast'],
  ['explore --list --time 1s --states 1 --out o', '--time --states --out', 'explore --list'],
  [
    'explore --replay t --time 1s --states 1 --out o',
    '--time --states --out',
    'explore --time 1s --states 1 --out o',
  ],
  ['explore --zoo --time 1s --out o', '--out', 'explore --random --time 1s --out o'],
])('`%s` warns about %s, and `%s` about nothing', async (line, options, harmless) => {
  expect(await warnedBy(line)).toBe(options);
  expect(await warnedBy(harmless)).toBe('');
});

it('a warning changes neither the output nor the exit code', async () => {
  expect(await runExplore(['--list', '--time', '1s'])).toEqual({
    ...(await runExplore(['--list'])),
    err: 'Warning: --time has no effect with --list.\n',
  });
});

it('`help` warns about --all only with the name of a command', async () => {
  expect(await kontiki('help', 'run', '--all')).toMatchObject({
    code: 0,
    err: expect.stringContaining('--all has no effect'),
  });
  expect(await kontiki('help', '--all')).toMatchObject({ code: 0, err: '' });
});
