import { readFileSync } from 'node:fs';
import * as kontiki from 'kontiki';
import { AdminFailed, AdminRefused, connectRouter, PlacementIncomplete } from 'kontiki/client';
import { CoordinationRefused, LeaseLost } from 'kontiki/coordination';
import { parseScenario } from 'kontiki/lab';
import { expect, it } from 'vitest';
import { exitCode } from '../../lab/cli/exit-code.ts';
import { runProgram } from '../../lab/cli/program.ts';
import { tcpSettings } from '../../src/transport/tcp-settings.ts';
import { testMachine } from '../lab/cli/test-machine.ts';

// The commands, scenario files, error codes and defaults that 0.2.0 added are still there
// (docs/promises.md). released-surface.long.test.ts checks its exports and metrics.

/** The commands and scenario files of later releases are recorded in the same way. */
const versions = ['0.2.0', '0.3.0', '0.4.0', '0.5.0', '0.6.0', '0.7.0', '0.8.0', '0.9.0', '0.10.0'];

const read = (file: string): string => readFileSync(new URL(`../fixtures/${file}`, import.meta.url), 'utf8');

it.each(versions)('the command line has the commands, flags and exit codes of %s', async (version) => {
  const recorded: { exitCode: object; commands: Record<string, string[]> } = JSON.parse(
    read(`${version}/commands.json`),
  );
  expect(exitCode).toMatchObject(recorded.exitCode);
  for (const [command, flags] of Object.entries(recorded.commands)) {
    const machine = testMachine();
    const words = [...command.split(' ').filter(Boolean), '--help'];
    await runProgram(words, machine, () => Promise.reject(new Error('nothing is run')));
    const help = machine.printed.join('');
    expect(help).toContain(`Usage: kontiki ${command}`);
    const options = help.match(/(?<=^ {2}(-\w, )?)--[a-z-]+( <)?/gm);
    expect(options, `kontiki ${command}`).toEqual(expect.arrayContaining(flags));
  }
});

it.each(versions)('scenario files that %s accepts are accepted', (version) => {
  for (const text of read(`${version}/scenarios.jsonl`).trimEnd().split('\n'))
    expect(() => parseScenario(text), text).not.toThrow();
});

it.each([
  ['KONTIKI_ACTIVATION_REFUSED', true, new kontiki.ActivationRefused('', [])],
  ['KONTIKI_REPAIR_FAILED', true, new kontiki.RepairFailed('', { reason: 'not-saved' })],
  ['KONTIKI_REPAIR_FAILED', false, new kontiki.RepairFailed('', { reason: 'interrupted' })],
  ['KONTIKI_STATE_DAMAGED', true, new kontiki.StateDamaged('')],
  ['KONTIKI_COMPACTED', true, new kontiki.Compacted(1, 2)],
  ['KONTIKI_FOREIGN_CURSOR', true, new kontiki.ForeignCursor('a', 'b')],
  ['KONTIKI_ADMIN_REFUSED', true, new AdminRefused('')],
  ['KONTIKI_ADMIN_FAILED', true, new AdminFailed('')],
  ['KONTIKI_PLACEMENT_INCOMPLETE', true, new PlacementIncomplete([])],
  ['KONTIKI_COORDINATION_REFUSED', true, new CoordinationRefused('invalid', '')],
  ['KONTIKI_LEASE_LOST', true, new LeaseLost(1, 'revoked')],
])('%s, outcome known: %s', (code, outcomeKnown, error) => {
  expect(error).toBeInstanceOf(kontiki.KontikiError);
  expect(error).toMatchObject({ code, outcomeKnown });
});

it('a router maps each key to the same group', async () => {
  const router = connectRouter({ members: ['n1=127.0.0.1:1'], groups: ['a', 'b', 'c', 'd'] });
  const keys = ['', 'Zürich', '\u{1f6f6}', ...Array.from({ length: 13 }, (_, at) => `customer-${at}`)];
  expect(keys.map((key) => router.groupOf(key)).join('')).toBe('bdabccacbdaacbcb');
  await router.close();
});

it('a TCP transport accepts 896 client connections by default', () => {
  expect(tcpSettings({ listen: '127.0.0.1:0' })).toMatchObject({ clientConnectionsMax: 896 });
});
