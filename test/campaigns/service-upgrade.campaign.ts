import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { builtRelease, noHistory, type ReleaseName, releaseNames } from '../promises/releases.ts';
import { commandsFor, PATIENTLY, sql } from '../service/backup/support.ts';
import { DIST, endpointsOf, started } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';
import { machine } from './service-upgrade-notes.mjs';

const CURRENT = join(DIST, '..');
const NOTES = join(import.meta.dirname, 'service-upgrade-notes.mjs');

const releasesSince = (first: ReleaseName) => releaseNames.slice(releaseNames.indexOf(first));

it.each(releasesSince('0.4.0'))(
  'a service with SQL, and since 0.7.0 a definition, upgrades from %s under load, one member at a time, goes back, and loses no write',
  async (name) => {
    const release = (await builtRelease(name)) ?? expect.fail(noHistory);
    const [folder, endpoints] = [temporaryFolder(), await endpointsOf('a', 'b', 'c')];
    const [acknowledged, failures]: string[][] = [[], []];
    const module = releasesSince('0.7.0').includes(name) ? NOTES : undefined;
    const groups = ['default', 'sql', ...(module ? ['machine'] : [])];
    const launch = (id: string, build: string) => {
      const options = JSON.stringify({ id, endpoints, sql, module, directory: join(folder, id) });
      const child = fork(new URL('service-upgrade-instance.mjs', import.meta.url), [options], {
        env: { ...process.env, UPGRADE_BUILD: build },
        execArgv: [],
      });
      onTestFinished(() => void child.kill('SIGKILL'));
      return child.on('message', ({ name, message }) =>
        message ? failures.push(message) : acknowledged.push(name),
      );
    };
    const members = new Map(['a', 'b', 'c'].map((id) => [id, launch(id, release)]));
    const allCommit = () => {
      const from = acknowledged.length;
      const commits = ({ pid }) =>
        acknowledged.slice(from).filter((name) => name.startsWith(`transaction ${pid} `)).length;
      return expect
        .poll(() => Math.min(...[...members.values()].map(commits)), PATIENTLY)
        .toBeGreaterThan(20);
    };
    const kontiki = commandsFor(endpoints);
    const deploy = async (build: string) => {
      for (const [id, former] of members) {
        // The other release must read a snapshot of this one, and not only its log.
        for (const group of groups) await kontiki.ok('snapshot', '--member', id, '--group', group);
        former.send('stop');
        expect(await once(former, 'exit')).toEqual([0, null]);
        members.set(id, launch(id, build));
        await allCommit();
      }
    };
    const expectNoLoss = async (phase: string) => {
      const expected = [...acknowledged];
      const client = await started({ endpoints, sql, module, role: 'client' });
      const rows = (await client.sql.execute('SELECT text FROM notes')).rows.map(({ text }) => text);
      if (module) rows.push(...(await machine.bind(client.machine()).texts()));
      expect(expected.some((one) => one.startsWith('note '))).toBe(module !== undefined);
      const stored = new Set([...rows, ...(await client.kv.mirror('put ')).keys()]);
      await client.close();
      expect(expected.filter((name) => !stored.has(name))).toEqual([]);
      expect(new Set(rows).size).toBe(rows.length);
      for (const group of groups) await kontiki.ok('check', '--group', group);
      console.log(
        `${phase}: ${expected.length} writes were acknowledged, and ${failures.length} failed`,
        new Set(failures),
      );
    };

    await allCommit();
    await deploy(CURRENT);
    await expectNoLoss('after the upgrade');
    await deploy(release);
    await expectNoLoss(`back on ${name}`);
    // Command format 3 rules out a return to 0.4.0. A database that a later release creates has it already.
    if (name === '0.4.0') {
      await deploy(CURRENT);
      await kontiki.ok('upgrade', '--command-format', '3');
      await allCommit();
      await expectNoLoss('in command format 3');
    }
  },
);
