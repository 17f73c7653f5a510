import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { connect, connectAdmin } from 'kontiki/client';
import { expect, onTestFinished } from 'vitest';
import { sqliteDriverName } from '../../../bench/support/sqlite-driver.ts';
import { watchedCall } from '../../../src/common/watches/protocol.ts';
import { endpointsOf } from '../../service/support.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { eventually } from '../../support/waiting.ts';

const CURRENT = fileURLToPath(new URL('../../..', import.meta.url));
const MEMBER = fileURLToPath(new URL('member.mjs', import.meta.url));
/** A large call blocks its member for seconds, and more so on a busy machine. */
const raft = { heartbeatIntervalMs: 200, electionTimeoutMinMs: 4000, electionTimeoutMaxMs: 5000 };
const AS_BYTES = { encode: (bytes) => bytes, decode: (bytes) => bytes };

export interface MemberSpec {
  readonly heapMiB: number;
  /** The folder of a release. Default: the current build. */
  readonly project?: string;
}

const definitionOf = (project: string, replicate: string) => `
  const { cell, defineStateMachine, stream, table } = require('node:module').createRequire(${JSON.stringify(join(project, 'package.json'))})('kontiki');
  const sizeOf = (input) => input.length ?? input.size ?? 0;
  exports.machine = defineStateMachine({
    replicate: '${replicate}',
    tables: { calls: cell(0), rows: table((row) => row.id, { byId: (row) => row.id }), tracks: table((row) => row.id) },
    events: { seen: stream() },
    commands: {
      ballast: (db, id) => void db.rows.put({ id: 2 + id, text: 'x'.repeat(1e6) }),
      relay: (db, input, { emit }) => emit('seen', input),
      count: (db, input) => (db.calls.set(db.calls.get() + 1), sizeOf(input)),
      store: (db, input) => void db.rows.put({ id: 1, input }),
      addTracks(db, from) {
        for (let id = from; id < from + 1000; id += 1) db.tracks.put({ id, points: Array(100).fill([id, 7]) });
      },
      listLater: (db, input, { timers }) => timers.set('list', '', 0),
    },
    timers: { list: (db) => void db.calls.set(db.tracks.list().length) },
    queries: {
      echo: (db, input) => input,
      size: (db, input) => sizeOf(input),
      calls: (db) => db.calls.get(),
      tracks: (db, range) => db.tracks.list(range),
      points: (db) => db.tracks.scan().reduce((sum, { points }) => sum + points.length, 0),
    },
  });`;

/** Starts services in processes with these heaps. The first leads every group. */
export async function realCluster(specs: readonly MemberSpec[], replicate = 'writes') {
  const ids = specs.map((_, at) => `n${at + 1}`);
  const endpoints = await endpointsOf(...ids);
  const folder = temporaryFolder();
  let log = '';
  const children = specs.map(({ heapMiB, project = CURRENT }, at) => {
    const [id, module] = [ids[at], join(folder, `machine-${at}.cjs`)];
    writeFileSync(module, definitionOf(project, replicate));
    const options = {
      project,
      id,
      endpoints,
      module,
      directory: join(folder, id),
      node: specs.length > 1 ? { raft } : {},
      // The tests are about memory, so a large write must not meet its time limit first.
      sql: { driver: sqliteDriverName, writeTimeoutMs: 50_000, client: { timeoutMs: 120_000 } },
    };
    const child = fork(MEMBER, [JSON.stringify(options)], {
      execArgv: [`--max-old-space-size=${heapMiB}`],
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    child.stderr?.on('data', (text) => (log += text));
    const exited = once(child, 'exit');
    onTestFinished(async () => {
      child.kill('SIGKILL');
      await exited;
    });
    return child;
  });
  const anyExit = Promise.race(children.map((child) => once(child, 'exit')));
  /** A call would otherwise wait for minutes after a member has ended. */
  const whileRunning = <Value>(work: Promise<Value>): Promise<Value> =>
    Promise.race([work, anyExit.then(() => Promise.reject(new Error(`a member has ended:\n${log}`)))]);
  await whileRunning(Promise.all(children.map((child) => once(child, 'message'))));
  const admin = connectAdmin({ members: endpoints });
  onTestFinished(() => admin.close());
  for (const group of specs.length > 1 ? ['machine', 'sql', 'default'] : [])
    await eventually(async () => {
      const { members } = await admin.group(group).status();
      if (members[0].status?.role === 'leader') return true;
      await admin.group(group).transferLeadership('n1');
    });

  /** Returns a client that sends encoded commands and queries as they are. */
  function rawClient(group: string) {
    const client = connect({
      members: endpoints,
      group,
      codec: AS_BYTES,
      queryCodec: AS_BYTES,
      requestTimeoutMs: 120_000,
    });
    onTestFinished(() => client.close());
    return {
      propose: (command: Uint8Array) => whileRunning(client.propose(command)),
      read: (query: Uint8Array) => whileRunning(client.read(query)),
      watch: (query: Uint8Array) => whileRunning(client.subscribe('', { [watchedCall]: query }).next()),
    };
  }

  function expectAllToRun(): void {
    expect(
      children.map(({ exitCode, signalCode }) => exitCode ?? signalCode),
      log,
    ).toEqual(specs.map(() => null));
    expect(log).not.toMatch(/out of memory/i);
  }

  return {
    endpoints,
    rawClient,
    expectAllToRun,
    callFrom: (at: number, count: number) => whileRunning(ask(children[at], { count })),
    /** Makes a call on the application's thread of a member, and resolves with the number of rows or entries. */
    readFrom: (at: number, read: { sql: string } | { list: object }) => whileRunning(ask(children[at], read)),
  };
}

let lastId = 0;

function ask(child: ChildProcess, call: object): Promise<unknown> {
  const id = ++lastId;
  child.send({ id, ...call });
  return new Promise((resolve) =>
    child.on(
      'message',
      (answer: { id: number; outcome: unknown }) => answer.id === id && resolve(answer.outcome),
    ),
  );
}
