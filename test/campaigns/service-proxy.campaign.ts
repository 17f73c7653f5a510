// Builds the template `typescript` as its Dockerfile says, and runs three servers behind nginx, with the page open in Chromium.
import { execSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect } from 'vitest';
import { itInBrowser, openPage } from '../browser/browser.ts';
import { startServers } from '../examples/template-servers.ts';
import { temporaryFolder } from '../support/folders.ts';
import { hasNginx, startNginx } from './nginx.ts';
import { packedTemplate } from './packed-template.ts';

const PATIENTLY = { timeout: 60_000, interval: 100 };

/** Runs the steps that fill the working directory of each stage, without Docker. Returns that of the final stage. */
function buildImage(project: string): string {
  const stages: string[] = [];
  const shell = (command: string, cwd: string) =>
    execSync(command, { cwd, env: { ...process.env, npm_config_audit: 'false' } });
  for (const line of readFileSync(join(project, 'Dockerfile'), 'utf8').split('\n')) {
    const [, fromBuild, sources, target] = /^COPY (--from=build \/srv\/app\/)?(.*) (\S+)$/.exec(line) ?? [];
    if (line.startsWith('FROM ')) stages.push(temporaryFolder());
    else if (/^RUN np[mx] /.test(line)) shell(line.slice(4), stages.at(-1));
    else if (sources)
      shell(`cp -a ${sources} '${join(stages.at(-1), target)}'`, fromBuild ? stages[0] : project);
  }
  return stages.at(-1);
}

/** Books one room after another, and repeats a request with its key until it is acknowledged. */
function keepBooking(url: string) {
  const acknowledged: string[] = [];
  let isStopping = false;
  async function run(): Promise<void> {
    for (let status = 0; !(isStopping && status === 200); await sleep(100)) {
      const room = String(acknowledged.length);
      const body = JSON.stringify({ room, guest: 'Ada', from: 1, nights: 1 });
      const response = await fetch(`${url}bookings`, {
        method: 'POST',
        headers: { 'idempotency-key': room },
        body,
      });
      ({ status } = response);
      expect([200, 502, 503], await response.text()).toContain(status);
      if (status === 200) acknowledged.unshift(`Room ${room}: Ada (held)`);
    }
  }
  const running = run();
  return {
    acknowledged,
    progress: () =>
      expect.poll(() => acknowledged.length, PATIENTLY).toBeGreaterThan(acknowledged.length + 20),
    stop() {
      isStopping = true;
      return running;
    },
  };
}

describe.skipIf(!hasNginx)('behind nginx', () => {
  const template = packedTemplate('typescript');

  itInBrowser(
    'the page gets every acknowledged booking through a rolling restart and a killed leader',
    async () => {
      const file = join(template.cwd, 'hotel.ts');
      writeFileSync(
        file,
        readFileSync(file, 'utf8').replace('reverse: true, limit: 20', 'reverse: true, limit: 5000'),
      );
      const image = buildImage(template.cwd);
      expect(existsSync(join(image, 'node_modules/typescript'))).toBe(false);
      const { servers, findLeader } = await startServers(3, join(image, 'dist'));
      const url = await startNginx(servers.map(({ port }) => port));
      const { page, problems } = await openPage(url);
      await page.getByText('There are no bookings.').waitFor();
      const requests: string[] = [];
      page.on('request', (request) => requests.push(request.url()));

      // nginx would close a stream that is silent for 60 s.
      await sleep(65_000);
      expect(requests).toEqual([]);

      const load = keepBooking(url);
      for (const server of servers) {
        await load.progress();
        expect(await server.stop('SIGTERM')).toBe(0);
        await server.start();
      }
      await load.progress();
      await (await findLeader()).stop('SIGKILL');
      await load.progress();
      await load.stop();

      await expect
        .poll(() => page.getByRole('listitem').allTextContents(), PATIENTLY)
        .toEqual(load.acknowledged);
      expect(await page.getByRole('status').textContent()).toBe('');
      expect(new Set(requests)).toEqual(new Set([`${url}values?v=latest%3A`]));
      expect(problems.filter((text) => !text.startsWith('Failed to load resource'))).toEqual([]);
      console.log(`${load.acknowledged.length} bookings, and ${requests.length} attempts to reconnect`);
    },
  );
});
