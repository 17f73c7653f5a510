import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { temporaryFolder } from '../support/folders.ts';

/** Debian installs nginx outside the PATH of an ordinary user. */
const env = { PATH: `${process.env.PATH}:/usr/sbin` };
export const hasNginx = spawnSync('nginx', ['-v'], { env }).status === 0;

/** Returns the configuration of the guide to frameworks, with addresses on the loopback. */
function guideConfiguration(port: number, ports: readonly number[]): string {
  const guide = readFileSync(new URL('../../docs/guide/frameworks.md', import.meta.url), 'utf8');
  const text = /```nginx\n(.*?)```/s
    .exec(guide)[1]
    .replace(/(?: +server [\d.:]+(.*)\n)+/, (_, rest) =>
      ports.map((one) => `server 127.0.0.1:${one}${rest}\n`).join(''),
    )
    .replace('listen 80;', `listen 127.0.0.1:${port};`);
  expect(text.match(/(?<=(?:server|listen) )[^{\s]+(?=.*;)/g)).toEqual(
    [...ports, port].map((one) => expect.stringContaining(`127.0.0.1:${one}`)),
  );
  return text;
}

/** Starts nginx with the configuration of the guide, and returns its URL once `/live` answers. */
export async function startNginx(ports: readonly number[]): Promise<string> {
  const [[port], folder] = [await freePorts(1), temporaryFolder()];
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (kind) => `${kind}_temp_path ${kind};`,
  );
  writeFileSync(
    join(folder, 'nginx.conf'),
    `daemon off; master_process off; pid nginx.pid; events {}
    http {
      access_log off; ${paths.join(' ')}
      ${guideConfiguration(port, ports)}
    }`,
  );
  const nginx = spawn('nginx', ['-p', folder, '-c', 'nginx.conf', '-e', 'error.log'], {
    env,
    stdio: 'ignore',
  });
  const exited = once(nginx, 'exit');
  onTestFinished(async () => {
    nginx.kill('SIGKILL');
    await exited;
  });
  const url = `http://127.0.0.1:${port}/`;
  await expect
    .poll(async () => (await fetch(`${url}live`)).status, { timeout: 60_000, interval: 100 })
    .toBe(200);
  return url;
}
