import { execFileSync } from 'node:child_process';
import { pathToFileURL } from 'node:url';
import { connectAdmin } from 'kontiki/client';
import { expect, it, onTestFinished } from 'vitest';
import { endpointsOf, moduleWith, started } from '../../service/support.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { eventually } from '../../support/waiting.ts';

const NOTES = `
  import { defineStateMachine, table } from 'kontiki';
  export const machine = defineStateMachine({
    replicate: 'writes',
    tables: { notes: table((note) => note.id) },
    commands: { add(db, id) { db.notes.put({ id, text: 'x'.repeat(100_000) }); } },
    queries: {},
  });`;

it("a follower's other group makes the leader refuse, until that group has shrunk", async () => {
  const endpoints = await endpointsOf('a', 'b');
  const module = moduleWith(NOTES);
  // Member b has room for 16 MiB in one group, and for 34 MiB with a copy of the largest.
  const [a] = await Promise.all(
    [
      ['a', 1024],
      ['b', 64],
    ].map(([id, maxOldGenerationSizeMb]) =>
      started({ id, endpoints, module, resourceLimits: { maxOldGenerationSizeMb } }),
    ),
  );
  const admin = connectAdmin({ members: endpoints });
  onTestFinished(() => admin.close());
  const { members } = await admin.group('machine').status();
  if (members[0].status.role !== 'leader') await admin.group('machine').transferLeadership('a');
  const app = (await import(pathToFileURL(module).href)).machine.bind(a.machine());
  const text = 'x'.repeat(100_000);
  for (let id = 0; id < 90; id += 1) await a.kv.put(`ballast/${id}`, text);

  let id = 0;
  const add = () =>
    app.add(id).then(
      () => null,
      (error) => error,
    );
  while ((await add()) === null) id += 1;
  expect(await add()).toMatchObject({
    reason: 'short-of-memory',
    message: expect.stringContaining('member b'),
  });
  // Alone, the group could have 167 rows.
  expect(id).toBeGreaterThan(125);
  expect(id).toBeLessThan(145);

  await a.kv.delete({ prefix: 'ballast/' });
  await eventually(async () => (await add()) === null || undefined, { everyMs: 100 });
});

it('a host whose many groups are each small refuses before its heap is full, and its idle drafts hold no rows', () => {
  const program = moduleWith(`${NOTES}
    import { setTimeout as sleep } from 'node:timers/promises';
    import { RaftHost } from 'kontiki';
    import { fileStorage } from 'kontiki/storage';
    import { memoryNetwork } from 'kontiki/transport';
    const members = [{ id: 'a', address: 'a' }];
    const host = await RaftHost.open({
      id: 'a', storage: fileStorage({ directory: process.argv[2] }), transport: memoryNetwork().transport('a'),
      groups: () => ({ stateMachine: machine.create() }),
      initialGroups: Array.from({ length: 40 }, (_, at) => ({ name: 'tenant-' + at, members })),
    });
    const apps = [...host.nodes.values()].map((node) => machine.bind(node));
    await Promise.all([...host.nodes.values()].map((node) => node.ready()));
    const heapBytes = async () => { await sleep(1000); gc(); return process.memoryUsage().heapUsed; };
    const before = await heapBytes();
    let id = 0;
    const add = () => apps[id % apps.length].add(id).then(() => null, (error) => error);
    while ((await add()) === null) id += 1;
    const { reason, message } = await add();
    console.log(JSON.stringify({ reason, message, rows: id, bytesPerRow: ((await heapBytes()) - before) / id }));
    await host.close();`);
  const flags = ['--max-old-space-size=96', '--expose-gc', '--no-warnings'];
  const result = JSON.parse(
    execFileSync(process.execPath, [...flags, program, temporaryFolder()], { encoding: 'utf8' }),
  );
  expect(result).toMatchObject({
    reason: 'short-of-memory',
    message: expect.stringContaining('all groups of its thread'),
  });
  expect(result.rows).toBeGreaterThan(500);
  // A row takes about 110 kB here, and a copy in a draft would add 100 kB.
  expect(result.bytesPerRow).toBeLessThan(130_000);
});
