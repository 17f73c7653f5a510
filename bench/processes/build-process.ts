// A child process of the `builds` benchmark. It loads the build in the directory that is its first argument,
// and uses only the API that every release has.
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as Kontiki from 'kontiki';
import type * as Lab from 'kontiki/lab';
import type * as Storage from 'kontiki/storage';
import type * as Transport from 'kontiki/transport';
import { serveParent } from '../support/ipc.ts';
import type { OpenRequest } from './open-request.ts';

/** A closed-loop load of a fixed number of commands. */
export interface CountedLoad {
  readonly callers: number;
  readonly commands: number;
  readonly valueBytes: number;
}

export type BuildRequest =
  | OpenRequest
  | ({ readonly kind: 'propose' } & CountedLoad)
  | { readonly kind: 'simulate'; readonly file: string }
  | { readonly kind: 'usage' | 'close' };

/** The reply to every request: the state of the process after it has handled the request. */
export interface Usage {
  readonly isLeader: boolean;
  /** User and system time of all threads since the process started. */
  readonly cpuMicroseconds: number;
  readonly peakResidentBytes: number;
}

const { exports } = createRequire(import.meta.url)(join(process.argv[2] ?? '', 'package.json'));
const load = <Module>(entry: string): Promise<Module> =>
  import(pathToFileURL(join(process.argv[2] ?? '', exports[entry].default)).href);

let node: Kontiki.RaftNode<Uint8Array, number, null, number> | null = null;
let isLeader = false;
// The peak is sampled, because `maxRSS` on Linux starts at the size of the parent process.
let peakResidentBytes = 0;
setInterval(() => {
  peakResidentBytes = Math.max(peakResidentBytes, process.memoryUsage.rss());
}, 100).unref();

serveParent(async (request: BuildRequest): Promise<Usage> => {
  if (request.kind === 'open') await open(request);
  else if (request.kind === 'propose') await propose(request);
  else if (request.kind === 'simulate') await simulate(request.file);
  else if (request.kind === 'close') await node?.close();
  const { user, system } = process.cpuUsage();
  return { isLeader, cpuMicroseconds: user + system, peakResidentBytes };
});

async function open({ id, members, directory }: OpenRequest): Promise<void> {
  const { RaftNode } = await load<typeof Kontiki>('.');
  const { fileStorage } = await load<typeof Storage>('./storage');
  const { tcpTransport } = await load<typeof Transport>('./transport');
  let applied = 0;
  node = await RaftNode.open<Uint8Array, number, null, number>({
    id,
    storage: fileStorage({ directory }),
    transport: tcpTransport({ listen: members.find((member) => member.id === id)?.address ?? '' }),
    stateMachine: {
      apply: () => {
        applied += 1;
        return applied;
      },
      query: () => applied,
    },
    bootstrap: { members },
    // The leader must stay the same, even on a busy machine.
    raft: { electionTimeoutMinMs: 2000, electionTimeoutMaxMs: 4000 },
  });
  isLeader = (await node.waitForLeader({ timeoutMs: 60_000 })).id === id;
}

async function propose({ callers, commands, valueBytes }: CountedLoad): Promise<void> {
  const value = new Uint8Array(valueBytes).fill(120);
  let started = 0;
  const runCaller = async (): Promise<void> => {
    while (started < commands) {
      started += 1;
      await node?.propose(value);
    }
  };
  await Promise.all(Array.from({ length: callers }, runCaller));
}

async function simulate(file: string): Promise<void> {
  const { parseScenario, runScenario } = await load<typeof Lab>('./lab');
  await runScenario(parseScenario({ text: await readFile(file, 'utf8'), file }), { seed: 1 });
}
