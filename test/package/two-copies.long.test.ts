// A definition brings its own components to a node, so they meet the errors and hooks of another copy or release.
import { createRequire } from 'node:module';
import { expect, it } from 'vitest';
import { sqliteDriverName } from '../../bench/support/sqlite-driver.ts';
import { PREVIOUS_RELEASE, RELEASE } from '../../src/platform/release.ts';
import { closedLater, current, type Library, loadPrevious } from '../promises/libraries.ts';
import { temporaryFolder } from '../support/folders.ts';

const members = [{ id: 'a', address: 'a' }];
const definitionOf = ({ defineStateMachine, cell }: Library) =>
  defineStateMachine({
    tables: { total: cell(0) },
    commands: {},
    queries: { count: (_db, items: object[]) => items.length },
  });

function optionsOf(kontiki: Library, network = kontiki.memoryNetwork()) {
  return {
    id: 'a',
    bootstrap: { members },
    storage: kontiki.memoryStorage(),
    transport: network.transport('a'),
  };
}

it("a client's heavy watch is refused as too large if the definition comes from the bundle", async () => {
  const definition = definitionOf(createRequire(import.meta.url)('../../dist/bundle/index.js'));
  const network = current.memoryNetwork();
  const options = { ...optionsOf(current, network), serveClients: true, requestWeightMax: 2 ** 20 };
  const node = closedLater(await current.RaftNode.open({ ...options, stateMachine: definition.create() }));
  await node.ready();
  const client = closedLater(current.connect({ members, platform: { dial: network.dial } }));
  const { count } = definition.bind(client);
  const firstValue = async (length: number) => {
    for await (const value of count.watch(Array.from({ length }, () => ({})))) return value;
  };
  expect(await firstValue(10)).toBe(10);
  await expect(firstValue(40_000)).rejects.toMatchObject({ name: 'ReadFailed', reason: 'too-large' });
});

it('the previous release and this one refuse the definitions of each other, with both versions', async (context) => {
  const previous = await loadPrevious(context);
  const open = (ofNode: Library, ofDefinition: Library) =>
    ofNode.RaftNode.open({ ...optionsOf(ofNode), stateMachine: definitionOf(ofDefinition).create() });
  await expect(open(previous, current)).rejects.toThrow(
    `comes from Kontiki ${RELEASE}, but the node from ${PREVIOUS_RELEASE}`,
  );
  await expect(open(current, previous)).rejects.toThrow(
    `comes from Kontiki ${PREVIOUS_RELEASE}, but the node from ${RELEASE}`,
  );
}, 300_000);

it('the previous release refuses an SQL database of this one, with both versions', async (context) => {
  const previous = await loadPrevious(context);
  const stateMachine = current.sqlDatabase({ directory: temporaryFolder(), driver: sqliteDriverName });
  await expect(previous.RaftNode.open({ ...optionsOf(previous), stateMachine })).rejects.toThrow(
    `comes from Kontiki ${RELEASE}, but the node from ${PREVIOUS_RELEASE}`,
  );
}, 300_000);
