import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { Guide } from '../../tools/operations-campaign/guide.ts';
import { kontiki } from '../support/cli.ts';
import { DIST, endpointsOf, moduleWith, started } from './support.ts';

const MODULE = `
import { defineStateMachine, table } from 'kontiki';
export const machine = defineStateMachine({
  replicate: 'writes',
  tables: { notes: table((note) => note.id) },
  commands: { add: (db, id) => void db.notes.put({ id, text: String(id).padEnd(500_000, 'x') }) },
  queries: {},
});`;

/** Runs the loop of the guide's rolling restart. It exits with 7 where it would sleep. */
function waitOnce(endpoints: string): Promise<number> {
  const prelude = `npx() { shift; "${process.execPath}" "${join(DIST, 'cli/main.js')}" "$@"; }; sleep() { exit 7; }`;
  const script = `${prelude}\n${new Guide().block('until')}`;
  const env = { PATH: process.env.PATH, KONTIKI_ENDPOINTS: endpoints };
  return new Promise((resolve) =>
    execFile('bash', ['--norc', '-c', script], { env }, (error) => resolve(error?.code ?? 0)),
  );
}

it("a shortage of the tables degrades a service, but does not hold up the guide's rolling restart", async () => {
  const endpoints = await endpointsOf('a', 'b', 'c');
  const module = moduleWith(MODULE);
  const resourceLimits = { maxOldGenerationSizeMb: 96 };
  const members = await Promise.all(
    [...'abc'].map((id) => started({ id, endpoints, module, resourceLimits })),
  );
  const notes = (await import(pathToFileURL(module).href)).machine.bind(members[0].machine());
  const fill = async () => {
    for (let id = 0; id < 1000; id += 1) await notes.add(id);
  };
  await expect(fill()).rejects.toMatchObject({ reason: 'short-of-memory' });
  for (const flags of [[], ['--service']])
    expect(await kontiki('status', '--endpoints', endpoints.join(), ...flags)).toMatchObject({
      code: 1,
      out: expect.stringMatching(
        /Problems:\n- In group machine: Member . is short of memory.*the table notes/,
      ),
    });
  if (process.platform === 'win32') return;
  expect(await waitOnce(endpoints.join())).toBe(0);
  await members[2].close();
  expect(await waitOnce(endpoints.join())).toBe(7);
});
