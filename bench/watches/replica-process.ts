// A child process that runs one replica for the `watches` benchmark, with the build that its argument names.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as Kontiki from 'kontiki';
import type * as Storage from 'kontiki/storage';
import type * as Transport from 'kontiki/transport';
import { startMeasuringTurns, type TurnFigures } from '../limits/turns.ts';
import { serveParent } from '../support/ipc.ts';
import { defineTheatre } from './theatre.ts';

export type ReplicaRequest =
  | { readonly kind: 'open'; readonly id: string; readonly members: { id: string; address: string }[] }
  | { readonly kind: 'usage' | 'start-turns' | 'end-turns' };

export interface ReplicaReply extends Partial<TurnFigures> {
  readonly processorMs?: number;
}

const load = (folder: string): Promise<unknown> =>
  import(pathToFileURL(join(process.argv[2] as string, 'dist/src', folder, 'index.js')).href);
const libraries = Promise.all(['', 'storage', 'transport'].map(load)) as Promise<
  [typeof Kontiki, typeof Storage, typeof Transport]
>;
let endTurns: () => Promise<TurnFigures>;

serveParent(async (request: ReplicaRequest): Promise<ReplicaReply> => {
  switch (request.kind) {
    case 'open': {
      const { id, members } = request;
      const [kontiki, { memoryStorage }, { tcpTransport }] = await libraries;
      await kontiki.RaftNode.open({
        id,
        bootstrap: { members },
        storage: memoryStorage(),
        transport: tcpTransport({ listen: members.find((member) => member.id === id)?.address ?? '' }),
        stateMachine: defineTheatre(kontiki).create(),
        serveClients: true,
      });
      return {};
    }
    case 'usage': {
      const { user, system } = process.cpuUsage();
      return { processorMs: (user + system) / 1000 };
    }
    case 'start-turns':
      endTurns = await startMeasuringTurns();
      return {};
    case 'end-turns':
      return endTurns();
  }
});
