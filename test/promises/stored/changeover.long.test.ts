import { join } from 'node:path';
import { RaftNode } from 'kontiki';
import { connect } from 'kontiki/client';
import { fileStorage, restoreBackup } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../support/folders.ts';
import { electedAmong } from '../../support/replicas.ts';
import { until } from '../../support/waiting.ts';
import { closedLater, current } from '../libraries.ts';
import { fixtures, Recording } from '../recordings.ts';
import type { Node } from '../workloads.ts';

const { warehouse, readWarehouse, retryRound } = await import(`${fixtures}/0.7.0/warehouse.mjs`);

const members = ['a', 'b', 'c'].map((id) => ({ id, address: `${id}:1` }));
const replayed = warehouse(current);
/** The recordings are past the migration of version 2. Version 3 is empty, and only changes the mode. */
const replicated = warehouse(current, 2, { replicate: 'writes', versions: { 2: {}, 3: {} } });

it.for([new Recording('0.7.0', 'additions'), ...Recording.since('0.11.0', 'warehouse')])(
  "the replayed commands of $release change over to `replicate: 'writes'` under load, and keep their state",
  async (recording) => {
    const { contents, retries } = recording.recorded.warehouse;
    const [out, network] = [join(temporaryFolder(), 'out'), memoryNetwork()];
    await restoreBackup({ backup: join(recording.folder, 'warehouse.backup'), out, members });
    const nodes = new Map<string, Node>();
    const start = async (id: string, definition: typeof replayed): Promise<void> => {
      await nodes.get(id)?.close();
      const node = await RaftNode.open({
        id,
        storage: fileStorage({ directory: join(out, id) }),
        transport: network.transport(`${id}:1`),
        stateMachine: definition.create(),
        serveClients: true,
      });
      nodes.set(id, closedLater(node));
      await node.ready();
    };
    const deploy = async (definition: typeof replayed, ids = ['a', 'b', 'c']): Promise<void> => {
      for (const id of ids) await start(id, definition);
    };
    const activate = async () => (await electedAmong([...nodes.values()])).activateVersion(3);

    await Promise.all(members.map(({ id }) => start(id, replayed)));
    const client = closedLater(
      connect({ members, requestTimeoutMs: 60_000, platform: { dial: network.dial } }),
    );
    const desk = replayed.bind(client);
    let [stored, isDone] = [0, false];
    const load = (async () => {
      for (; !isDone; stored += 1) await desk.put({ id: ['load', stored] });
    })();

    // Until the activation, the application can return to its earlier code.
    await deploy(replicated);
    for (const node of nodes.values()) await node.snapshot();
    await deploy(replayed, ['c']);
    await expect(activate()).rejects.toMatchObject({ reason: 'unsupported-version' });
    await deploy(replicated, ['c']);
    await activate();
    await until(() => [...nodes.values()].every((node) => node.status().definition?.handlersMayChange));
    await deploy(replicated);
    isDone = true;
    await load;

    expect(await desk.ids({ prefix: ['load'] })).toHaveLength(stored);
    await Promise.all(Array.from({ length: stored }, (_, at) => desk.remove(['load', at])));
    const [stock, ...answers] = contents.answers;
    expect(await readWarehouse(current, client)).toEqual({
      answers: [stock.replace(/^\[2,/, '[3,'), ...answers],
      events: contents.events,
    });
    expect([await retryRound(current, client, 1), await retryRound(current, client, 2)]).toEqual(retries);
    const leader = await electedAmong([...nodes.values()]);
    expect(leader.status().timers?.pending).toBe(contents.timers);
    expect(await leader.checkConsistency()).toMatchObject({ verdict: 'agreed' });
    await expect(start('a', replayed)).rejects.toThrow(/version 3/);
  },
);
