// The operations come from the product's classes and interfaces, so a new one fails here until a workload draws it.
import { readFileSync } from 'node:fs';
import { afterEach, expect, it, vi } from 'vitest';
import { RunSchedule } from '../../../lab/kontiki-tests/fuzz/run-schedule.ts';
import { focusable } from '../../../lab/kontiki-tests/fuzz/situations.ts';
import { runScenario } from '../../../lab/scenarios/runner/run-scenario.ts';
import { Admin } from '../../../src/client/admin/admin.ts';
import { AdminServers } from '../../../src/client/admin/admin-servers.ts';
import { Client } from '../../../src/client/client.ts';
import { Coordinator } from '../../../src/coordination/coordinator.ts';
import { Elections } from '../../../src/coordination/elections.ts';
import { Jobs } from '../../../src/coordination/jobs/jobs.ts';
import { KeyValueStore } from '../../../src/coordination/key-value.ts';
import { Leases } from '../../../src/coordination/leases.ts';
import { Locks } from '../../../src/coordination/locks.ts';
import { Database } from '../../../src/definition/tables/database.ts';
import { CallerGate } from '../../../src/node/clients/caller-gate.ts';
import { RaftNode } from '../../../src/node/raft-node.ts';
import { Catalogue } from '../../../src/service/archive/catalogue.ts';
import { LogSource } from '../../../src/service/archive/log-source.ts';
import { FollowedRows } from '../../../src/service/archive/rows/followed-rows.ts';
import { RowReplay } from '../../../src/service/archive/rows/row-replay.ts';

/** The most runs of each feature. A test ends as soon as all has been drawn. */
const RUNS_MAX = 4;

/** Names such as `Locks.request` for an operation, and `Locks.request with shared` for a form of its arguments. */
const drawn = new Set<string>();

vi.setConfig({ testTimeout: 600_000 });

afterEach(() => {
  vi.restoreAllMocks();
  drawn.clear();
});

function note(operation: string, args: readonly unknown[]): void {
  drawn.add(operation);
  for (const options of args.filter((arg) => arg?.constructor === Object) as Record<string, unknown>[]) {
    const given = Object.keys(options).filter((name) => options[name] !== undefined);
    for (const name of given) drawn.add(`${operation} with ${name}`);
    if (given.includes('from') !== given.includes('to'))
      drawn.add(`${operation} with only ${given.includes('to') ? 'to' : 'from'}`);
  }
}

/** Notes the calls of each method of the classes, and returns the names of those methods. */
function watch(classes: Record<string, { readonly prototype: object }>): string[] {
  return Object.entries(classes).flatMap(([owner, { prototype }]) =>
    Object.entries(Object.getOwnPropertyDescriptors(prototype)).flatMap(([method, { value }]) => {
      if (method === 'constructor' || typeof value !== 'function') return [];
      vi.spyOn(prototype as Record<string, () => unknown>, method).mockImplementation(function (
        this: unknown,
        ...args
      ) {
        note(`${owner}.${method}`, args);
        return value.apply(this, args);
      });
      return `${owner}.${method}`;
    }),
  );
}

/** Returns the members that an interface itself declares. */
function membersOf(name: string, file: string): string[] {
  const source = readFileSync(new URL(`../../../src/${file}`, import.meta.url), 'utf8');
  const body = new RegExp(`^export interface ${name}\\b.*?\\{$(.*?)^\\}`, 'ms').exec(source)?.[1];
  if (body === undefined) throw new Error(`there is no interface ${name}`);
  return [
    ...new Set(Array.from(body.matchAll(/^ {2}(?:readonly )?(\w+)/gm), ([, member]) => member as string)),
  ];
}

const forms = (operation: string, options: readonly string[]): string[] =>
  options.map((option) => `${operation} with ${option}`);
const OPEN_RANGES = ['only from', 'only to'];

/** @param exempt - The operations that no workload draws, each with the reason. */
async function expectDrawn(
  features: readonly string[],
  operations: readonly string[],
  exempt: Record<string, string> = {},
): Promise<void> {
  const missing = (): string[] => operations.filter((one) => !drawn.has(one) && !(one in exempt));
  const schedules = features.map(
    (name, at) => new RunSchedule(at + 1, focusable.find((one) => one.name === name) ?? expect.fail(name)),
  );
  for (let run = 0; run < RUNS_MAX * features.length && missing().length > 0; run += 1) {
    const { scenario, seed } = (schedules[run % schedules.length] as RunSchedule).next().request;
    expect((await runScenario(scenario, { seed, tellsSteps: false, onMissedFault() {} })).verdict).not.toBe(
      'violated',
    );
    vi.clearAllMocks();
  }
  expect(missing()).toEqual([]);
  expect(Object.keys(exempt).filter((one) => !operations.includes(one))).toEqual([]);
}

it('each operation of coordination is drawn, with each option and with open ranges', async () => {
  const selectors = [...membersOf('KeySelector', 'coordination/arguments.ts'), ...OPEN_RANGES];
  const ofKeys = (name: string): string[] => membersOf(name, 'coordination/key-value.ts');
  await expectDrawn(
    ['model', 'model', 'model', 'coordination'],
    [
      ...watch({ Coordinator, KeyValueStore, Leases, Locks, Elections }),
      ...['range', 'list', 'delete', 'watch'].flatMap((method) =>
        forms(`KeyValueStore.${method}`, selectors),
      ),
      ...forms('KeyValueStore.get', ofKeys('GetOptions')),
      ...forms('KeyValueStore.range', ofKeys('RangeOptions')),
      ...forms('KeyValueStore.put', [...ofKeys('WriteOptions'), ...ofKeys('PutOptions')]),
      ...forms('KeyValueStore.delete', ofKeys('WriteOptions')),
      ...forms('KeyValueStore.watch', membersOf('WatchOptions', 'coordination/watches/watch.ts')),
      ...forms('Locks.request', [
        ...membersOf('LockOptions', 'coordination/locks.ts'),
        ...membersOf('HoldOptions', 'coordination/lock-runner.ts'),
      ]),
    ],
    {
      'Coordinator.jump': 'It would end the watches of all participants. The named callers send its command.',
      'Coordinator.metrics': 'It reads only counters of its own process.',
    },
  );
});

it('each operation of jobs is drawn', async () => {
  await expectDrawn(['jobs'], watch({ Jobs }), { 'Jobs.list': 'It reads only a list of its own process.' });
});

it('each operation of a node, a client and the admin client is drawn', async () => {
  const ofNode = 'The fuzzer calls the method of the node, to which this one leads.';
  await expectDrawn(
    ['calls', 'upgrades', ...Array(3).fill(['admin', 'admin', 'consistency']).flat(), 'callers'],
    watch({ RaftNode, Client, Admin }),
    {
      'Admin.abortMembershipChange': ofNode,
      'Admin.activateVersion': ofNode,
      'Admin.checkConsistency': ofNode,
      'Admin.repairState': ofNode,
      'Admin.snapshot': ofNode,
      'Admin.group': 'It only returns a client with another name of a group.',
    },
  );
});

it('each method of a queue is drawn, with each option and with open ranges', async () => {
  const { atomically } = Database.prototype;
  const watched = new WeakSet<object>();
  vi.spyOn(Database.prototype, 'atomically').mockImplementation(function (this: Database, work) {
    const { tasks } = this.tables as { tasks?: object };
    if (tasks !== undefined && !watched.has(this)) {
      watched.add(this);
      const get = (_: object, name: string): unknown => {
        const member = Reflect.get(tasks, name);
        note(name, []);
        return typeof member === 'function'
          ? (...args: unknown[]) => [note(name, args), member(...args)][1]
          : member;
      };
      Object.assign(this, { tables: { ...this.tables, tasks: new Proxy({}, { get }) } });
    }
    return atomically.call(this, work);
  });
  const ofTables = (name: string): string[] => membersOf(name, 'definition/declaration/tables.ts');
  const ofQueues = (name: string): string[] => membersOf(name, 'definition/declaration/queue.ts');
  await expectDrawn(
    ['queues'],
    [
      ...[...ofTables('ReadonlyTable'), ...ofTables('Table'), ...ofQueues('Queue')],
      ...forms('add', ofQueues('AddOptions')),
      ...['list', 'scan', 'page'].flatMap((method) =>
        forms(method, ['index', ...ofTables('TableRange'), ...OPEN_RANGES]),
      ),
      ...forms('count', ['index', ...OPEN_RANGES]),
    ],
  );
});

it('named callers make each call of coordination, both with and without its grant', async () => {
  for (const kind of ['command', 'query'] as const) {
    const check = CallerGate.prototype[kind];
    vi.spyOn(CallerGate.prototype, kind).mockImplementation(function (this: CallerGate, call) {
      const [name, , end] = call as unknown[];
      let outcome = 'refused';
      try {
        const allowed = check.call(this, call);
        outcome = 'allowed';
        return allowed;
      } finally {
        drawn.add(`${name} ${outcome}`).add(`${name} ${end === null ? 'without' : 'with'} an end ${outcome}`);
      }
    });
  }
  const calls = ['Commands', 'Queries'].flatMap((name) => membersOf(name, 'coordination/protocol.ts'));
  const ranges = ['range', 'locks'].flatMap((name) => [`${name} with an end`, `${name} without an end`]);
  await expectDrawn(
    ['callers'],
    [...calls, ...ranges].flatMap((call) => [`${call} allowed`, `${call} refused`]),
    { 'revision refused': 'Every caller may read the revision.' },
  );
});

it('each operation of an archive, of its readers and of an undo is drawn', async () => {
  const { start } = AdminServers.prototype;
  vi.spyOn(AdminServers.prototype, 'start').mockImplementation(function (this: AdminServers, ...args) {
    const [, { operation, arguments: given }] = args;
    note(Object(given).request?.action ?? operation, []);
    return start.apply(this, args);
  });
  await expectDrawn(
    // Only a service has its groups listed, and few scenarios have one.
    Array(18).fill('archive'),
    [...watch({ LogSource, Catalogue, RowReplay, FollowedRows }), 'markLog', 'readLog', 'check-undo', 'undo'],
  );
});
