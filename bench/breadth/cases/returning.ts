// One of three members is started again, and timed from the start of its process until it has taken a write.
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ServiceOptions } from 'kontiki/service';
import { killChild } from '../../support/ipc.ts';
import { type Etcd, SMALL_PUT, startEtcd } from '../baselines.ts';
import { startCallers } from '../callers.ts';
import { askMember, forkMember, freeAddresses, START } from '../interfaces.ts';
import { type Case, compare, type Work } from '../measure.ts';
import { SQL_OPTIONS } from '../orders.ts';
import { kontiki } from '../programs.ts';

/** After this time without writes, a leader of Kontiki has stopped its heartbeats. */
const IDLE_MS = 3000;
/** The load runs for this long before the kill. */
const LOADED_MS = 300;
/** The callers on each of the two other members. */
const CALLERS = 2;
/** The member that returns. If it leads at first, it is a follower after the warm-up. */
const LAST = 2;

interface Trio {
  readonly children: readonly ChildProcess[];
  start(position: number): Promise<unknown>;
  stop(position: number): Promise<unknown>;
  /** Starts the callers of a member, and returns a function that stops them. */
  load(position: number): Promise<() => Promise<unknown>>;
}

export async function* timeCase(): Case {
  const row = { via: START, baseline: 'etcd', isElapsed: true };
  const etcd = await startEtcd(3);
  const theirs = etcd && etcdTrio(etcd);

  await kontiki('certs', 'certs', '--members', 'n0,n1,n2');
  const loaded = await startTrio('loaded', { certs: 'certs', sql: SQL_OPTIONS });
  yield* compare(
    { ...row, operation: 'A killed member serves again under load', input: 'TLS, SQL and a definition' },
    afterKill(loaded),
    theirs && afterKill(theirs),
  );
  await Promise.all(loaded.children.map(killChild));

  yield* compare(
    { ...row, operation: 'A member returns to an idle cluster', input: 'a definition' },
    await afterIdling(await startTrio('idle', {})),
    theirs && (await afterIdling(theirs)),
  );
}

function afterKill(trio: Trio): Work {
  let stops: (() => Promise<unknown>)[] = [];
  return {
    isOnce: true,
    async prepare() {
      stops = await Promise.all([0, 1].map((position) => trio.load(position)));
      await sleep(LOADED_MS);
      await killChild(trio.children[LAST] as ChildProcess);
    },
    run: () => trio.start(LAST),
    finish: () => Promise.all(stops.map((stop) => stop())),
  };
}

/** The member is stopped at the end of a round, so that the cluster idles while the other clusters have their turns. */
async function afterIdling(trio: Trio): Promise<Work> {
  let idled: Promise<void>;
  const finish = async (): Promise<void> => {
    await trio.stop(LAST);
    idled = sleep(IDLE_MS);
  };
  await finish();
  return { isOnce: true, prepare: () => idled, run: () => trio.start(LAST), finish };
}

async function startTrio(name: string, options: ServiceOptions): Promise<Trio> {
  const endpoints = (await freeAddresses(3)).map((address, at) => `n${at}=${address}`);
  const children: ChildProcess[] = [];
  const childAt = (position: number): ChildProcess => children[position] as ChildProcess;
  const trio: Trio = {
    children,
    async start(position) {
      const id = `n${position}`;
      children[position] = (
        await forkMember({ ...options, id, endpoints, directory: `${name}-${id}` })
      ).child;
    },
    stop: (position) =>
      Promise.all([once(childAt(position), 'exit'), askMember(childAt(position), { kind: 'close' })]),
    async load(position) {
      await askMember(childAt(position), { kind: 'load', callers: CALLERS });
      return () => askMember(childAt(position), { kind: 'rest' });
    },
  };
  await Promise.all(endpoints.map((_, position) => trio.start(position)));
  return trio;
}

function etcdTrio({ children, start, call }: Etcd): Trio {
  return {
    children,
    start,
    stop(position) {
      const child = children[position] as ChildProcess;
      child.kill();
      return once(child, 'exit');
    },
    // A caller of Kontiki makes two writes at a time.
    load: async (position) => startCallers(2 * CALLERS, () => call(position, 'kv/put', SMALL_PUT, 1000)),
  };
}
