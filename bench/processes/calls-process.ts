// Counts the function calls of one proposal in the build whose directory is the argument, and prints them as JSON.
import { Session } from 'node:inspector/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

export interface CallCounts {
  readonly calls: number;
  /** The functions that run in at least every second proposal, and their files. */
  readonly functions: number;
  readonly files: number;
}

const WARM_PROPOSALS = 200;
const PROPOSALS = 1000;

const library = pathToFileURL(join(process.argv[2] ?? '.', 'dist', 'src')).href;
const session = new Session();
session.connect();
await session.post('Profiler.enable');
// V8 counts only the calls of code that is compiled afterwards.
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
const { RaftNode }: typeof import('../../src/index.ts') = await import(`${library}/index.js`);
const { memoryStorage }: typeof import('../../src/storage/index.ts') = await import(
  `${library}/storage/index.js`
);
const { memoryNetwork }: typeof import('../../src/transport/index.ts') = await import(
  `${library}/transport/index.js`
);

const network = memoryNetwork();
const members = ['n1', 'n2', 'n3'].map((id) => ({ id, address: id }));
const nodes = await Promise.all(
  members.map(({ id }) =>
    RaftNode.open({
      id,
      bootstrap: { members },
      storage: memoryStorage(),
      transport: network.transport(id),
      stateMachine: {
        apply: (n: number) => n,
        query: () => null,
        snapshot: () => [],
        restore: async () => {},
      },
    }),
  ),
);
await Promise.all(nodes.map((node) => node.ready()));
const leader = nodes.find((node) => node.status().role === 'leader');
if (leader === undefined) throw new Error('the cluster lost its leader');

for (let n = 0; n < WARM_PROPOSALS; n += 1) await leader.propose(n);
await session.post('Profiler.takePreciseCoverage');
for (let n = 0; n < PROPOSALS; n += 1) await leader.propose(n);
const { result } = await session.post('Profiler.takePreciseCoverage');
await Promise.all(nodes.map((node) => node.close()));

const callsByFile = result
  .filter(({ url }) => url.startsWith(library))
  .map(({ functions }) => functions.map(({ ranges }) => (ranges[0]?.count ?? 0) / PROPOSALS));
const isOnThePath = (calls: number): boolean => calls >= 0.5;
const counts: CallCounts = {
  calls: callsByFile.flat().reduce((sum, calls) => sum + calls, 0),
  functions: callsByFile.flat().filter(isOnThePath).length,
  files: callsByFile.filter((calls) => calls.some(isOnThePath)).length,
};
console.log(JSON.stringify(counts));
