import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { ClientRequest } from '../processes/client-process.ts';
import type { OpenRequest } from '../processes/open-request.ts';
import type { Contender } from './figures.ts';
import { callChild } from './ipc.ts';
import type { Measured } from './load.ts';

/** Starts a process with a client of the given replicas. */
export async function startClient(members: OpenRequest['members']): Promise<Contender> {
  const client = fork(fileURLToPath(new URL('../processes/client-process.js', import.meta.url)));
  await callChild<ClientRequest, object>(client, { kind: 'connect', members });
  return {
    measure: (load) => callChild<ClientRequest, Measured>(client, { kind: 'measure', ...load }),
    async close() {
      try {
        if (client.connected) await callChild<ClientRequest, object>(client, { kind: 'close' });
      } finally {
        client.kill('SIGKILL');
      }
    },
  };
}
