import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { DIST, started } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';

/** This provider accepts an email only once the service has begun to close. */
const SLOW_SEND = `
  console.log('sending');
  while (!(await cluster.readiness()).reason.includes('clos')) await new Promise((resolve) => setTimeout(resolve, 10));
$&`;

it.skipIf(process.platform === 'win32')(
  "the template's server finishes an email in progress when it closes, and does not send it again",
  async () => {
    const cwd = temporaryFolder(DIST);
    cpSync(join(DIST, 'examples/typescript'), cwd, { recursive: true });
    const file = join(cwd, 'server.js');
    writeFileSync(file, readFileSync(file, 'utf8').replace('console.log(`email', SLOW_SEND));
    const [port] = await freePorts(1);
    const directory = temporaryFolder();
    const env = { PORT: String(port), KONTIKI_DIRECTORY: directory };
    const server = spawn(process.execPath, [file], { cwd, env, stdio: ['ignore', 'pipe', 'ignore'] });
    onTestFinished(() => void server.kill('SIGKILL'));
    const lines = createInterface(server.stdout)[Symbol.asyncIterator]();
    const { value: address } = await lines.next();
    const post = (path: string, body: object) =>
      fetch(`${address}${path}`, { method: 'POST', body: JSON.stringify(body) }).then((answer) =>
        answer.json(),
      );
    const { id } = await post('/bookings', { room: '101', guest: 'Ada', from: 1, nights: 2 });
    await post(`/bookings/${id}/confirm`, {});
    expect((await lines.next()).value).toBe('sending');

    server.kill('SIGTERM');
    expect(await once(server, 'exit')).toEqual([0, null]);
    const module = pathToFileURL(join(cwd, 'hotel.js'));
    const { hotel } = await import(module.href);
    const service = await started({ directory, module });
    const desk = hotel.bind(service.machine());
    expect(await desk.booking(id)).toMatchObject({ state: 'confirmed' });
    expect((await lines.next()).value).toContain('Booking 1 is confirmed');
    const tasks = (await service.metrics.nodes()).flatMap((node) => node.metrics().raft_definition_tasks);
    expect(tasks.map(({ value }) => value)).toEqual([0, 0, 0]);
  },
);
