// The `busy-app` benchmark: the latency of one writer while three applications block their event loops.
import { fork } from 'node:child_process';
import { freePorts } from '../lab/worlds/world/processes/free-ports.ts';
import { etcdMembers, hasEtcd } from './etcd.ts';
import type { BusyLoad, BusyRequest, BusyResult, Placement } from './processes/busy-process.ts';
import { callChild, killChild } from './support/ipc.ts';
import { median } from './support/percentile.ts';
import { beginStep } from './support/progress.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';
import { row } from './support/table.ts';

const LOADS: Readonly<Record<string, BusyLoad>> = {
  idle: { turnMs: 0, pauseMs: 0, seconds: 2 },
  'turns of 10 ms': { turnMs: 10, pauseMs: 0, seconds: 2 },
  'others block 4 s': { turnMs: 0, pauseMs: 4000, seconds: 9 },
};

export async function benchBusyApp(scratch: string, rounds: number): Promise<void> {
  console.log(
    `\nOne of three applications writes; medians of ${rounds} rounds, in ms; totals of elections and failures`,
  );
  const placements: Placement[] = (await hasEtcd()) ? ['node', 'worker', 'etcd'] : ['node', 'worker'];
  const results = new Map<Placement, BusyResult[][]>(placements.map((placement) => [placement, []]));
  for (let round = 1; round <= rounds; round += 1) {
    row(`${round} of ${rounds} rounds`, '', 'median', 'longest', 'elections', 'failed');
    for (const [placement, all] of results) {
      beginStep(`round ${round} of ${rounds}: ${placement}`);
      all.push(
        await inScratchDirectory({ scratch, name: 'busy-app', bytesFree: 1e9 }, (directory) =>
          measure(placement, directory),
        ),
      );
      printRows(placement, all);
    }
  }
}

/** Prints a row for each load, from all rounds so far. */
function printRows(placement: Placement, rounds: readonly BusyResult[][]): void {
  for (const [at, name] of Object.keys(LOADS).entries()) {
    const values = (figure: keyof BusyResult): number[] =>
      rounds.map((loads) => loads[at]?.[figure] ?? Number.NaN);
    const total = (figure: keyof BusyResult): string => String(values(figure).reduce((a, b) => a + b));
    const [p50, longest] = [median(values('medianMs')), median(values('longestMs'))];
    row(name, placement, p50.toFixed(2), longest.toFixed(0), total('elections'), total('failed'));
  }
}

async function measure(placement: Placement, directory: string): Promise<BusyResult[]> {
  const etcd = placement === 'etcd' ? await etcdMembers(directory) : null;
  const addresses = etcd?.urls ?? (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const children = addresses.map(() => fork(new URL('processes/busy-process.js', import.meta.url)));
  const askAll = <Reply>(requestOf: (position: number) => BusyRequest): Promise<Reply[]> =>
    Promise.all(children.map((child, at) => callChild<BusyRequest, Reply>(child, requestOf(at))));
  try {
    for (const position of addresses.keys()) etcd?.start(position);
    const states = await askAll<{ isLeader: boolean }>((position) => ({
      kind: 'open',
      placement,
      addresses,
      position,
      directory,
    }));
    // The writer is beside a follower, like two of three instances, so that the leader's application blocks too.
    const writer = states.findIndex(({ isLeader }) => !isLeader);
    const rankOf = (position: number): number => (position - writer + 3) % 3;
    const results: BusyResult[] = [];
    // The first load only warms up the code.
    for (const load of [{ turnMs: 0, pauseMs: 0, seconds: 5 }, ...Object.values(LOADS)])
      results.push(
        (await askAll<BusyResult>((at) => ({ kind: 'run', rank: rankOf(at), ...load })))[
          writer
        ] as BusyResult,
      );
    return results.slice(1);
  } finally {
    await Promise.all([...children.map(killChild), etcd?.close()]);
  }
}
