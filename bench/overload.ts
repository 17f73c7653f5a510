// Measures the memory of three replica processes under a load of ten times their capacity.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../lab/world/processes/free-ports.ts';
import type { ParentRequest, Reply } from './processes/overload-process.ts';
import { callChild } from './support/ipc.ts';
import { row } from './support/table.ts';

const CALLERS = 256;
const CAPACITY_SECONDS = 3;
const TIMES = 10;

/** Runs the `overload` benchmark in a temporary directory under `scratch`, and prints its results. */
export async function benchOverload(scratch: string, seconds: number): Promise<void> {
  await mkdir(scratch, { recursive: true });
  const directory = await mkdtemp(join(scratch, 'overload-'));
  const ports = await freePorts(3);
  const members = ports.map((port, i) => ({ id: `n${i + 1}`, address: `127.0.0.1:${port}` }));
  const children = members.map(() =>
    fork(fileURLToPath(new URL('./processes/overload-process.js', import.meta.url))),
  );
  const call = (child: (typeof children)[number], request: ParentRequest): Promise<Reply> =>
    callChild<ParentRequest, Reply>(child, request);
  try {
    console.log(`\nA burst of ${TIMES} times the capacity of three replica processes, commands of 1 KiB`);
    const roles = await Promise.all(
      children.map((child, i) =>
        call(child, { kind: 'open', id: `n${i + 1}`, members, directory: join(directory, `n${i + 1}`) }),
      ),
    );
    const leaderIndex = roles.findIndex((role) => role.kind === 'role' && role.isLeader);
    const leader = children[leaderIndex];
    if (leader === undefined) throw new Error('no replica process is the leader');
    const capacity = await call(leader, { kind: 'capacity', callers: CALLERS, seconds: CAPACITY_SECONDS });
    if (capacity.kind !== 'capacity') throw new Error('the leader did not report its capacity');
    row(`${CALLERS} callers`, `${Math.round(capacity.perSecond).toLocaleString('en')} proposals/s`);

    const before = await peaks(children, call);
    const perSecond = Math.round(capacity.perSecond * TIMES);
    const reply = await call(leader, { kind: 'burst', perSecond, seconds });
    if (reply.kind !== 'burst') throw new Error('the leader did not report the outcome of the burst');
    const after = await peaks(children, call);
    const { offered, acknowledged, refused, otherErrors } = reply;
    row('offered', `${Math.round(offered / seconds).toLocaleString('en')}/s`);
    row('acknowledged', `${Math.round(acknowledged / seconds).toLocaleString('en')}/s`);
    for (const [reason, count] of Object.entries(refused)) {
      row(`refused, ${reason}`, `${Math.round(count / seconds).toLocaleString('en')}/s`);
    }
    for (const [name, count] of Object.entries(otherErrors))
      row(`failed with ${name}`, count.toLocaleString('en'));
    for (const [i, bytes] of after.entries()) {
      const name = i === leaderIndex ? 'leader' : 'follower';
      row(
        `${name}, peak increase`,
        `${mebibytes(bytes - (before[i] ?? 0))} MiB`,
        `(${mebibytes(bytes)} MiB)`,
      );
    }
  } finally {
    for (const child of children) {
      if (child.exitCode === null && child.signalCode === null) {
        const exited = once(child, 'exit');
        child.kill();
        await exited;
      }
    }
    await rm(directory, { recursive: true, force: true });
  }
}

async function peaks<Child>(
  children: readonly Child[],
  call: (child: Child, request: ParentRequest) => Promise<Reply>,
): Promise<number[]> {
  const reply = await Promise.all(children.map((child) => call(child, { kind: 'peak' })));
  return reply.map((one) => (one.kind === 'peak' ? one.rssBytes : 0));
}

function mebibytes(bytes: number): string {
  return Math.round(bytes / 1024 / 1024).toLocaleString('en');
}
