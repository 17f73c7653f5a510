import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { freePorts } from '../../lab/world/processes/free-ports.ts';
import { temporaryFolder } from '../support/folders.ts';

export const hasNginx = spawnSync('nginx', ['-v']).status === 0;

/** Starts nginx with its default settings for a proxy, and returns its URL. */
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
      upstream servers { ${ports.map((one) => `server 127.0.0.1:${one};`).join(' ')} }
      server { listen 127.0.0.1:${port}; location / { proxy_pass http://servers; } }
    }`,
  );
  const nginx = spawn('nginx', ['-p', folder, '-c', 'nginx.conf', '-e', 'error.log'], { stdio: 'ignore' });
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
