import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { connect } from 'kontiki/client';
import { onTestFinished } from 'vitest';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { DIST } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';

/** Starts a cluster of the compiled template `typescript`, which ends with the test. */
export async function startServers(count: number, folder = join(DIST, 'examples/typescript')) {
  const ports = await freePorts(2 * count);
  const members = ports.slice(count).map((port, at) => ({ id: `n${at}`, address: `127.0.0.1:${port}` }));
  const endpoints = members.map(({ id, address }) => `${id}=${address}`).join();
  const servers = members.map(({ id }, at) => {
    const port = ports[at];
    const env = {
      KONTIKI_ENDPOINTS: endpoints,
      KONTIKI_ID: id,
      KONTIKI_DIRECTORY: temporaryFolder(),
      PORT: String(port),
    };
    let child: ChildProcess;
    onTestFinished(() => void child.kill('SIGKILL'));
    return {
      id,
      port,
      url: `http://127.0.0.1:${port}/`,
      start() {
        child = spawn(process.execPath, [join(folder, 'server.js')], {
          env,
          stdio: ['ignore', 'pipe', 'ignore'],
        });
        return once(child.stdout, 'data');
      },
      signal: (signal: NodeJS.Signals) => child.kill(signal),
      /** Resolves with the exit code. */
      async stop(signal: NodeJS.Signals) {
        child.kill(signal);
        return (await once(child, 'exit'))[0];
      },
    };
  });
  async function findLeader() {
    const client = connect({ members, group: 'machine' });
    const { id } = await client.waitForLeader().finally(() => client.close());
    return servers.find((server) => server.id === id);
  }
  await Promise.all(servers.map((server) => server.start()));
  return { endpoints, servers, findLeader };
}
