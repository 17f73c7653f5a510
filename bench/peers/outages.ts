// Measures how long a client cannot write: while a new cluster starts, and after its leader is killed.
import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { connect } from 'kontiki/client';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { type EtcdSettings, etcdMembers } from '../etcd.ts';
import type { ParentRequest, Reply } from '../processes/replica-process.ts';
import { callChild, killChild } from '../support/ipc.ts';
import { VALUE_BYTES } from './systems.ts';

/** A cluster with default settings and its client. A member is named by its position, from 0 to 2. */
export interface Cluster {
  /** Starts or restarts a member, and resolves once it knows a leader. */
  start(position: number): Promise<ChildProcess>;
  /** Resolves once a write is acknowledged. */
  write(): Promise<unknown>;
  leader(): Promise<number>;
  close(): Promise<void>;
}

const POSITIONS = [0, 1, 2];
const TIMEOUT_MS = 30_000;
/** The pause before each kill. It exceeds an election timeout, so the last restart no longer affects voting. */
const SETTLE_MS = 1500;
/** The time between two attempts of the same call to etcd. */
const ATTEMPT_INTERVAL_MS = 10;

/**
 * Starts a new cluster, kills and restarts its leader `kills` times, and closes the cluster.
 *
 * @param freezes - Whether the leader is frozen instead, so that its connections stay open, and is killed only afterwards.
 */
export async function measureOutages(
  cluster: Cluster,
  kills: number,
  freezes = false,
): Promise<{ firstWriteMs: number; failoversMs: number[] }> {
  const timeToWrite = async (since: number): Promise<number> => {
    await cluster.write();
    return performance.now() - since;
  };
  try {
    const [firstWriteMs, ...children] = await Promise.all([
      timeToWrite(performance.now()),
      ...POSITIONS.map(cluster.start),
    ]);
    const failoversMs: number[] = [];
    while (failoversMs.length < kills) {
      // The random part keeps the kills from falling at the same point between two heartbeats.
      await sleep(SETTLE_MS + 100 * Math.random());
      await cluster.write();
      const leader = await cluster.leader();
      const child = children[leader];
      if (child === undefined) throw new Error('the leader is not one of the three members');
      const killedAt = performance.now();
      // The write starts after the signal has taken effect, so the old leader cannot acknowledge it.
      await (freezes ? sleep(5, child.kill('SIGSTOP')) : killChild(child));
      failoversMs.push(await timeToWrite(killedAt));
      if (freezes) await killChild(child);
      if (failoversMs.length < kills) children[leader] = await cluster.start(leader);
    }
    return { firstWriteMs, failoversMs };
  } finally {
    await cluster.close();
  }
}

export async function kontikiCluster(directory: string): Promise<Cluster> {
  const members = (await freePorts(3)).map((port, at) => ({ id: `n${at}`, address: `127.0.0.1:${port}` }));
  const program = fileURLToPath(new URL('../processes/replica-process.js', import.meta.url));
  const client = connect<Uint8Array, number>({ members, requestTimeoutMs: TIMEOUT_MS });
  const children: ChildProcess[] = [];
  return {
    async start(position) {
      const [id, child] = [`n${position}`, fork(program)];
      children.push(child);
      const request = {
        kind: 'open',
        id,
        members,
        directory: join(directory, id),
      } as const;
      await callChild<ParentRequest, Reply>(child, request);
      return child;
    },
    write: () => client.propose(new Uint8Array(VALUE_BYTES)),
    async leader() {
      const leader = await client.waitForLeader();
      return members.findIndex(({ id }) => id === leader.id);
    },
    async close() {
      await client.close().finally(() => Promise.all(children.map(killChild)));
    },
  };
}

/** Calls etcd through its HTTP gateway, so that no client library's backoff adds to its times. */
export async function etcdCluster(
  directory: string,
  settings?: EtcdSettings,
): Promise<Cluster & { readonly urls: readonly string[] }> {
  const members = await etcdMembers(directory, settings);
  const put = { key: btoa('key'), value: btoa('x'.repeat(VALUE_BYTES)) };
  const post = async (
    position: number,
    path: string,
    body: object,
    signal: AbortSignal,
  ): Promise<unknown> => {
    const response = await fetch(`${members.urls[position]}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
      signal,
    });
    if (!response.ok) throw new Error(`etcd answered ${response.status}: ${await response.text()}`);
    return response.json();
  };
  const statusOf = async (position: number, signal: AbortSignal) =>
    (await post(position, 'maintenance/status', {}, signal)) as {
      leader?: string;
      header: { member_id: string };
    };
  return {
    async start(position) {
      const child = members.start(position);
      await firstSuccess(10 * ATTEMPT_INTERVAL_MS, async (_, signal) => {
        if ((await statusOf(position, signal)).leader === undefined) throw new Error('no leader is known');
      });
      return child;
    },
    write: () =>
      firstSuccess(ATTEMPT_INTERVAL_MS, (position, signal) => post(position, 'kv/put', put, signal)),
    leader: () =>
      firstSuccess(ATTEMPT_INTERVAL_MS, async (position, signal) => {
        const { leader, header } = await statusOf(position, signal);
        if (leader !== header.member_id) throw new Error('this member is not the leader');
        return position;
      }),
    close: members.close,
    urls: members.urls,
  };
}

/**
 * Starts an attempt at each member in turn, until one succeeds. It does not wait for earlier attempts, because
 * a write that etcd forwarded to a dead leader hangs for several seconds.
 */
async function firstSuccess<T>(
  intervalMs: number,
  attempt: (position: number, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const attempts: AbortController[] = [];
  let lastError: unknown;
  let timer: NodeJS.Timeout | undefined;
  try {
    return await new Promise<T>((resolve, reject) => {
      const next = (): void => {
        if (attempts.length * intervalMs > TIMEOUT_MS)
          reject(new Error(`a call to etcd did not succeed within ${TIMEOUT_MS} ms`, { cause: lastError }));
        const controller = new AbortController();
        attempt(attempts.push(controller) % POSITIONS.length, controller.signal).then(resolve, (error) => {
          lastError = error;
        });
      };
      timer = setInterval(next, intervalMs);
      next();
    });
  } finally {
    clearInterval(timer);
    for (const controller of attempts) controller.abort();
  }
}
