import { fork } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { certify, formatCertification } from '../../lab/index.ts';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { DIST } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';

/** Copies the example into the package, where it imports `kontiki` as its users do. */
function folderWithExample(): string {
  const folder = temporaryFolder(DIST);
  copyFileSync(
    new URL('../../examples/storage/one-file-storage.mjs', import.meta.url),
    join(folder, 'storage.mjs'),
  );
  return folder;
}

it('the example storage is certified', async () => {
  const { oneFileStorage } = await import(join(folderWithExample(), 'storage.mjs'));
  const result = await certify((platform) => oneFileStorage('/var/lib/data', platform), {
    crashStates: 1000,
    damagedStates: 1000,
  });
  expect(result.failure, formatCertification(result)).toBeNull();
});

/** Writes numbers without a pause, and reports each one that is acknowledged. */
const MEMBER = `
import { decodeItems, encodeItems, RaftNode, snapshotPolicy } from 'kontiki';
import { tcpTransport } from 'kontiki/transport';
import { oneFileStorage } from './storage.mjs';
const { id, address, members, run } = JSON.parse(process.argv[2]);
let kept = new Set();
const stateMachine = {
  apply: (value) => void kept.add(value),
  query: () => [...kept],
  snapshot: () => encodeItems(kept),
  restore: async (chunks) => void (kept = await decodeItems(chunks, { into: new Set() })),
};
const node = await RaftNode.open({
  id, bootstrap: { members }, stateMachine, forwardProposals: true, snapshots: snapshotPolicy({ entries: 20, keepEntries: 5 }),
  storage: oneFileStorage(id), transport: tcpTransport({ listen: address, reconnect: { toMs: 100 } }),
});
process.on('disconnect', () => process.exit());
process.on('message', async () => process.send({ kept: await node.read(null, { timeoutMs: 60_000 }) }));
for (let n = 0; ; n += 1) await node.propose(run + '/' + n).then(() => process.send({ written: run + '/' + n }), () => {});`;

it('a cluster on the example storage loses no acknowledged write through kills of one member and of all', async () => {
  const cwd = folderWithExample();
  writeFileSync(join(cwd, 'member.mjs'), MEMBER);
  const members = (await freePorts(3)).map((port, at) => ({
    id: `n${at + 1}`,
    address: `127.0.0.1:${port}`,
  }));
  const written: string[] = [];
  let runs = 0;
  const launch = (member) => {
    const child = fork('member.mjs', [JSON.stringify({ ...member, members, run: ++runs })], {
      cwd,
      execArgv: [],
    });
    child.on('message', (message) => message.written && written.push(message.written));
    return child;
  };
  const children = members.map(launch);
  const kill = (at: number) => children[at].kill('SIGKILL') && once(children[at], 'exit');
  onTestFinished(async () => void (await Promise.all([0, 1, 2].map(kill))));
  const untilNewestWrites = () =>
    expect
      .poll(() => written.filter((value) => value.startsWith(`${runs}/`)).length > 20, { timeout: 60_000 })
      .toBe(true);
  for (const victims of [[0], [1], [0, 1, 2], [2], [0, 1, 2]]) {
    await untilNewestWrites();
    await Promise.all(victims.map(kill));
    for (const at of victims) children[at] = launch(members[at]);
  }
  await untilNewestWrites();
  const acknowledged = [...written];
  children[2].send('read');
  const kept = new Set(
    await new Promise((resolve) =>
      children[2].on('message', (message) => message.kept && resolve(message.kept)),
    ),
  );
  expect(acknowledged.filter((value) => !kept.has(value))).toEqual([]);
});
