import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { pino } from 'pino';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { RaftHost, type RaftHostOptions, type RaftNode } from '../../src/index.ts';
import type { Observation } from '../../src/node/base/observation.ts';
import { nodeClock } from '../../src/platform/system/node-clock.ts';
import { nodeRandom } from '../../src/platform/system/node-random.ts';
import { memoryStorage } from '../../src/storage/index.ts';
import { type LocalEndpoint, memoryNetwork, type TransportEvent } from '../../src/transport/index.ts';
import { Total } from '../node/nodes.ts';
import { until } from '../support/waiting.ts';

const warnings: string[] = [];
const opened: { close(): Promise<void> }[] = [];
const exitCode = process.exitCode;
beforeEach(() => {
  warnings.length = 0;
  process.exitCode = undefined;
  vi.spyOn(process, 'emitWarning').mockImplementation((warning) => void warnings.push(String(warning)));
});
afterEach(async () => {
  await Promise.all(opened.splice(0).map((one) => one.close()));
  vi.restoreAllMocks();
  process.exitCode = exitCode;
});

const raft = { heartbeatIntervalMs: 5, electionTimeoutMinMs: 20, electionTimeoutMaxMs: 40 };
const listOf = (...ids: string[]) => ({ members: ids.map((id) => ({ id, address: id })) });

/** Opens a host. `raise` makes its transport report an event. */
async function openHost(options: Partial<RaftHostOptions> = {}) {
  const transport = memoryNetwork().transport('a');
  const open = vi.spyOn(transport, 'open');
  const host = await RaftHost.open({ id: 'a', storage: memoryStorage(), transport, ...options });
  opened.push(host);
  const [local] = open.mock.calls[0] as [LocalEndpoint];
  return { host, raise: (event: TransportEvent) => local.observe(event) };
}

function capturingLogger() {
  const lines: { readonly msg: string; readonly group?: string }[] = [];
  return { lines, logger: pino({}, { write: (line: string) => void lines.push(JSON.parse(line)) }) };
}

describe('a hosted group whose state machine throws', () => {
  async function fail(host: RaftHost, prepare = (_node: RaftNode<number, never, null, null>): void => {}) {
    const apply = (): never => {
      throw new Error('a bug');
    };
    const stateMachine = { apply, query: () => null };
    const node = await host.open<number, never, null, null>('orders', {
      stateMachine,
      bootstrap: listOf('a'),
      raft,
    });
    prepare(node);
    await expect(node.propose(1, { whenNoLeader: 'wait' })).rejects.toMatchObject({ outcomeKnown: false });
    expect(host.nodes.has('orders')).toBe(false);
    await host.close();
  }

  it('emits a warning that names the group, and sets exit code 1', async () => {
    await fail((await openHost()).host);
    expect(warnings).toEqual([expect.stringMatching(/^replica a of group orders stopped: .*a bug/)]);
    expect(process.exitCode).toBe(1);
  });

  it('is logged instead if the host has a logger, even after removeAllListeners', async () => {
    const { lines, logger } = capturingLogger();
    await fail((await openHost({ logger })).host, (node) => void node.removeAllListeners());
    expect(lines.at(-1)).toMatchObject({ msg: 'stopped', group: 'orders' });
    expect([warnings, process.exitCode]).toEqual([[], 1]);
  });

  it('leaves the process alone if the node has a listener, or the host has a platform of its own', async () => {
    await fail((await openHost()).host, (node) => void node.on('stopped', () => {}));
    await fail((await openHost({ platform: { clock: nodeClock(), random: nodeRandom() } })).host);
    expect([warnings, process.exitCode]).toEqual([[], undefined]);
  });
});

it('a pending waitForLeader does not count as a listener for a node that stops', async () => {
  const { host } = await openHost();
  const observer = (seen: Observation): void => {
    if (seen.kind === 'write') throw new Error('a bug');
  };
  const node = await host.open('orders', {
    stateMachine: new Total(),
    bootstrap: listOf('a'),
    raft,
    observer,
  });
  await expect(node.waitForLeader()).rejects.toMatchObject({ code: 'KONTIKI_CLOSED' });
  expect([warnings.length, process.exitCode]).toEqual([1, 1]);
});

describe('an event of the shared transport', () => {
  const lost: TransportEvent = { kind: 'disconnected', peer: 'b', reason: 'reset' };
  const refusal = { kind: 'refused', peer: null, address: 'x', message: 'no' } as const;

  /** Opens three groups that list the peers b, b and c, and records which of them emit transport events. */
  async function threeGroups(options: Partial<RaftHostOptions> = {}) {
    const { host, raise } = await openHost(options);
    const emitted: string[] = [];
    for (const [group, peer] of Object.entries({ orders: 'b', users: 'b', carts: 'c' })) {
      const node = await host.open(group, { stateMachine: new Total(), bootstrap: listOf('a', peer), raft });
      node.on('transport', () => emitted.push(group));
    }
    await until(() => [...host.nodes.values()].every((node) => node.status().bootstrap !== undefined));
    await new Promise(setImmediate);
    const groupsThatEmit = (event: TransportEvent): string[] => {
      raise(event);
      return emitted.splice(0).sort();
    };
    // A group names its peers in its first turn, and a busy host spreads the groups' turns over several of its own.
    await until(
      () => groupsThatEmit({ kind: 'connected', peer: 'c' }).length > 0 && groupsThatEmit(lost).length > 1,
    );
    return { host, groupsThatEmit };
  }

  it('reaches the open groups that it concerns', async () => {
    const { host, groupsThatEmit } = await threeGroups();
    const all = ['carts', 'orders', 'users'];
    expect(groupsThatEmit(lost)).toEqual(['orders', 'users']);
    expect(groupsThatEmit({ kind: 'connected', peer: 'c' })).toEqual(['carts']);
    expect(groupsThatEmit({ ...lost, peer: 'gone' })).toEqual([]);
    expect(groupsThatEmit({ ...refusal, reason: 'not-kontiki' })).toEqual(all);
    expect(groupsThatEmit({ ...refusal, reason: 'not-trusted', peer: 'stranger' })).toEqual(all);
    expect(groupsThatEmit({ ...refusal, reason: 'not-served' })).toEqual([]);
    await host.nodes.get('orders')?.close();
    expect(groupsThatEmit(lost)).toEqual(['users']);
  });

  it('is published on the diagnostics channel for those groups', async () => {
    const { groupsThatEmit } = await threeGroups();
    const published: unknown[] = [];
    const onMessage = (message: unknown): void => void published.push(message);
    subscribe('kontiki:event', onMessage);
    groupsThatEmit({ ...lost, peer: 'c' });
    unsubscribe('kontiki:event', onMessage);
    expect(published).toEqual([
      { id: 'a', group: 'carts', name: 'transport', event: { ...lost, peer: 'c' } },
    ]);
  });

  it('is logged once, with many groups or with none', async () => {
    const { lines, logger } = capturingLogger();
    const { groupsThatEmit } = await threeGroups({ logger });
    lines.length = 0;
    groupsThatEmit(lost);
    (await openHost({ logger })).raise(lost);
    const expected = expect.objectContaining({ replica: 'a', msg: 'transport: b: reset' });
    expect(lines.filter(({ msg }) => msg.startsWith('transport'))).toEqual([expected, expected]);
  });

  it('reaches the other listeners if a listener of the host throws, and the error is rethrown outside the transport', async () => {
    const { host, groupsThatEmit } = await threeGroups();
    const second = vi.fn();
    host.on('transport', () => {
      throw new Error('a bug');
    });
    host.on('transport', second);
    const later = vi.spyOn(globalThis, 'queueMicrotask').mockImplementationOnce(() => {});
    expect(groupsThatEmit(lost)).toEqual(['orders', 'users']);
    expect(second.mock.calls).toEqual([[lost]]);
    expect(later.mock.calls[0]?.[0]).toThrow('a bug');
  });
});

it('RaftHost.open refuses a logger that is not one', async () => {
  await expect(openHost({ logger: console as never })).rejects.toMatchObject({
    problems: ['logger: expected an object with child()'],
  });
});
