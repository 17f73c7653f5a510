import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { type ProposeOptions, RaftNode, type RaftNodeOptions, snapshotPolicy } from 'kontiki';
import { type FileStorageOptions, fileStorage, memoryStorage } from 'kontiki/storage';
import { memoryNetwork, type TcpTransportOptions, tcpTransport } from 'kontiki/transport';
import { globSync } from 'tinyglobby';
import { expect, it } from 'vitest';

// These tests also check types. `npm run check` verifies that this file compiles.

const singleNode = { id: 'a', bootstrap: { members: [{ id: 'a', address: 'a' }] } };

it("`read()` needs no argument when the state machine's `query` takes none", async () => {
  let total = 0;
  const node = await RaftNode.open({
    ...singleNode,
    storage: memoryStorage(),
    transport: memoryNetwork().transport('a'),
    stateMachine: { apply: (amount: number) => (total += amount), query: () => total },
  });
  await node.waitForLeader();
  await node.propose(5);
  const answers: number[] = [await node.read(), await node.read(null, { consistency: 'local' })];
  expect(answers).toEqual([5, 5]);
  await node.close();
});

/** An object that sets every optional property of `T` to undefined. */
type UndefinedOptions<T> = { [Name in keyof T as undefined extends T[Name] ? Name : never]-?: undefined };

it('an option set to undefined is treated as omitted', async () => {
  const undefinedNodeOptions: UndefinedOptions<
    Omit<RaftNodeOptions<number, number, null, number>, 'bootstrap'>
  > = {
    join: undefined,
    address: undefined,
    metadata: undefined,
    snapshots: undefined,
    codec: undefined,
    resultCodec: undefined,
    serveClients: undefined,
    serveAdmin: undefined,
    queryCodec: undefined,
    answerCodec: undefined,
    group: undefined,
    raft: undefined,
    requestTimeoutMs: undefined,
    pendingRequestsMax: undefined,
    subscriptionsMax: undefined,
    commandBytesMax: undefined,
    requestWeightMax: undefined,
    forwardProposals: undefined,
    versionActivation: undefined,
    readConsistency: undefined,
    storageStallMs: undefined,
    applyStallMs: undefined,
    isolateDiverged: undefined,
    logger: undefined,
    platform: undefined,
    observer: undefined,
    sessionTimeoutMs: undefined,
    sessionsMax: undefined,
    sessionWindow: undefined,
    sessionResultBytesMax: undefined,
    sessionTimeStepMaxMs: undefined,
  };
  const undefinedTcpOptions: UndefinedOptions<TcpTransportOptions> = {
    advertise: undefined,
    revoked: undefined,
    queueBytesMax: undefined,
    frameBytesMax: undefined,
    clientConnectionsMax: undefined,
    handshakeTimeoutMs: undefined,
    keepAliveMs: undefined,
    reconnect: undefined,
    tls: undefined,
    secret: undefined,
    plain: undefined,
    insecure: undefined,
    platform: undefined,
  };
  const undefinedStorageOptions: UndefinedOptions<FileStorageOptions> = {
    backend: undefined,
    codec: undefined,
    shards: undefined,
    segmentBytes: undefined,
    scrubIntervalMs: undefined,
    scrubBytesPerSecond: undefined,
    reserveBytes: undefined,
    platform: undefined,
  };
  const call: UndefinedOptions<ProposeOptions> = {
    timeoutMs: undefined,
    signal: undefined,
    forward: undefined,
    whenNoLeader: undefined,
    priority: undefined,
  };
  fileStorage({ directory: 'not-opened', ...undefinedStorageOptions });
  snapshotPolicy({ entries: undefined, bytes: undefined, keepEntries: undefined });
  const node = await RaftNode.open({
    ...singleNode,
    ...undefinedNodeOptions,
    storage: memoryStorage(),
    transport: tcpTransport({ listen: '127.0.0.1:0', ...undefinedTcpOptions }),
    stateMachine: { apply: (amount: number) => amount, query: () => null },
  });
  await node.waitForLeader({ signal: undefined, timeoutMs: undefined });
  expect(await node.propose(5, call)).toBe(5);
  await node.close();
});

it('every test that asserts a type is included in tsconfig.json', () => {
  const cwd = resolve(import.meta.dirname, '..');
  const list = ['node_modules/typescript/bin/tsc', '--project', 'tsconfig.json', '--listFilesOnly'];
  const lines = execFileSync(process.execPath, list, { cwd, encoding: 'utf8' }).split(/\r?\n/);
  const compiled = new Set(lines.map((line) => resolve(line)));
  const assertion =
    /\b(expectTypeOf|assertType|ts-expect-error)\b|^(?!\s*(\/\/|\/?\*)).*\bsatisfies (typeof|[A-Z{[]|\w+\.[A-Z])/m;
  const asserting = globSync('test/**/*.{ts,mts,cts}', { cwd }).filter((file) =>
    assertion.test(readFileSync(resolve(cwd, file), 'utf8')),
  );
  expect(asserting).toContain('test/types.test.ts');
  expect(asserting.filter((file) => !compiled.has(resolve(cwd, file)))).toEqual([]);
});
