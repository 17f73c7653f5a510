// Measures many Raft groups on three processes over TCP, with their logs on disk: the cost of idle groups,
// and the combined throughput of busy groups.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../lab/worlds/world/processes/free-ports.ts';
import type { GroupsRequest } from './processes/groups-process.ts';
import { callChild } from './support/ipc.ts';
import { beginStep } from './support/progress.ts';
import { row } from './support/table.ts';

const BUSY = 100;
/** The number of concurrent callers in each group. */
const CALLERS = 16;
/** The number of groups that are bootstrapped at a time. */
const STEP = 50;
const SECONDS = 5;
/**
 * How long idle CPU use is measured. Some time after a load, V8 cleans up its heap for a quarter of a second.
 * That work is counted, so the period must be long enough that it does not dominate.
 */
const IDLE_SECONDS = 60;

/** Runs the `groups` benchmark with `idle` idle groups, in a temporary directory under `scratch`. */
export async function benchGroups(scratch: string, idle: number): Promise<void> {
  await mkdir(scratch, { recursive: true });
  const directory = await mkdtemp(join(scratch, 'groups-'));
  console.log(
    '\nGroups of three replicas on three processes over TCP; each process leads a third of the groups',
  );
  const ports = await freePorts(3);
  const members = ports.map((port, at) => ({ id: `n${at + 1}`, address: `127.0.0.1:${port}` }));
  const program = fileURLToPath(new URL('./processes/groups-process.js', import.meta.url));
  const hosts = members.map(() => fork(program, { execArgv: ['--expose-gc'] }));
  try {
    await Promise.all(
      hosts.map((host, at) => {
        const self = members[at];
        if (self === undefined) throw new Error('a host has no id and address');
        return callChild<GroupsRequest, object>(host, {
          kind: 'start',
          self,
          directory: join(directory, self.id),
        });
      }),
    );
    const open = (from: number, to: number): Promise<object> =>
      callAll(hosts, { kind: 'open', members, from, to });
    await open(0, 1);
    const one = await measureIdle(hosts, SECONDS);
    await measureBusy(hosts, 1);
    await open(1, BUSY);
    await measureBusy(hosts, BUSY);
    // Open the groups in batches. Holding all elections at once would overload three processes on one
    // machine.
    beginStep('opening the idle groups');
    for (let from = BUSY; from < idle; from += STEP) await open(from, Math.min(from + STEP, idle));
    beginStep(`idling for ${IDLE_SECONDS} s`);
    const many = await measureIdle(hosts, IDLE_SECONDS);
    row(
      `${idle.toLocaleString('en')} idle groups`,
      `${(100 * many.share).toFixed(1)}% of a core in each process`,
    );
    const bytesEach = (many.residentBytes - one.residentBytes) / (idle - 1);
    row('memory per idle group', `${Math.round(bytesEach / 1024)} KiB in each process`);
    const exited = hosts.map((host) => once(host, 'exit'));
    await callAll(hosts, { kind: 'close' });
    await Promise.all(exited);
  } finally {
    for (const host of hosts) host.kill('SIGKILL');
    await rm(directory, { recursive: true, force: true });
  }
}

function callAll<Reply extends object>(
  hosts: readonly ChildProcess[],
  request: GroupsRequest,
): Promise<Reply[]> {
  return Promise.all(hosts.map((host) => callChild<GroupsRequest, Reply>(host, request)));
}

/** Returns the highest idle CPU share and the highest resident memory among the hosts. */
async function measureIdle(
  hosts: readonly ChildProcess[],
  seconds: number,
): Promise<{ share: number; residentBytes: number }> {
  // Give the groups time to quiesce before measuring.
  await callAll(hosts, { kind: 'idle', seconds: SECONDS });
  const cpu = await callAll<{ share: number }>(hosts, { kind: 'idle', seconds });
  const memory = await callAll<{ residentBytes: number }>(hosts, { kind: 'memory' });
  return {
    share: Math.max(...cpu.map(({ share }) => share)),
    residentBytes: Math.max(...memory.map(({ residentBytes }) => residentBytes)),
  };
}

async function measureBusy(hosts: readonly ChildProcess[], groups: number): Promise<void> {
  const request = { kind: 'measure', groups, callers: CALLERS, seconds: SECONDS } as const;
  const replies = await callAll<{ perSecond: number; deposed: number }>(hosts, request);
  const perSecond = replies.reduce((sum, one) => sum + one.perSecond, 0);
  row(`${groups} busy group${groups === 1 ? '' : 's'}`, `${Math.round(perSecond).toLocaleString('en')}/s`);
  const deposed = replies.reduce((sum, one) => sum + one.deposed, 0);
  if (deposed > 0) console.log(`  The leader changed in ${deposed} of them, whose writes are not counted.`);
}
