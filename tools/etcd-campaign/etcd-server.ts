import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { Agent, type IncomingMessage, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { Guardian } from '../../lab/worlds/world/processes/guardian.ts';

const START_WITHIN_MS = 30_000;

/** etcd refused a call. The message is etcd's own. */
export class EtcdError extends Error {}

/** A new etcd server with one member, called through the JSON gateway of its v3 API. */
export interface EtcdServer {
  /** @throws EtcdError */
  post<Answer>(path: string, body: object): Promise<Answer>;
  /** Resolves with a response that has one JSON message per line. */
  stream(path: string, body: object): Promise<IncomingMessage>;
  /** Resolves with the metrics in Prometheus's text format. */
  metrics(): Promise<string>;
  close(): Promise<void>;
}

/** Returns the version of the `etcd` program on the PATH, or null if there is none. */
export function etcdVersion(): string | null {
  const { status, stdout } = spawnSync('etcd', ['--version'], { encoding: 'utf8' });
  return status === 0 ? (/Version: (\S+)/.exec(stdout)?.[1] ?? 'of an unknown version') : null;
}

export async function startEtcdServer(): Promise<EtcdServer> {
  const [url, peerUrl] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const directory = mkdtempSync(join(tmpdir(), 'kontiki-etcd-'));
  const guardian = new Guardian(directory);
  const flags = {
    'data-dir': directory,
    'listen-client-urls': url,
    'advertise-client-urls': url,
    'listen-peer-urls': peerUrl,
    'initial-advertise-peer-urls': peerUrl,
    'initial-cluster': `default=${peerUrl}`,
    logger: 'zap',
    'log-level': 'error',
  };
  const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  const child = spawn('etcd', args, { stdio: ['ignore', 'ignore', 'inherit'] });
  const exited = once(child, 'exit');
  if (child.pid !== undefined) guardian.watch(child.pid);
  const agent = new Agent({ keepAlive: true });
  const server: EtcdServer = {
    stream: (path, body) =>
      new Promise((resolve, reject) => {
        request(`${url}/v3/${path}`, { method: 'POST', agent }, resolve)
          .on('error', reject)
          .end(JSON.stringify(body));
      }),
    async post<Answer>(path: string, body: object) {
      const response = await server.stream(path, body);
      const answer = await json(response);
      if (response.statusCode !== 200) throw new EtcdError((answer as { message: string }).message);
      return answer as Answer;
    },
    metrics: async () => (await fetch(`${url}/metrics`)).text(),
    async close() {
      agent.destroy();
      child.kill('SIGKILL');
      await exited;
      rmSync(directory, { recursive: true, force: true });
      guardian.dismiss();
    },
  };
  for (const deadline = performance.now() + START_WITHIN_MS; ; await sleep(100)) {
    try {
      await server.post('kv/range', { key: 'AA==' });
      return server;
    } catch (cause) {
      if (child.exitCode === null && performance.now() < deadline) continue;
      await server.close();
      throw new Error('etcd did not start', { cause });
    }
  }
}
