import { RaftNode } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { expect, it } from 'vitest';
import { shop } from '../../../definition/writes/shop.ts';
import { kontiki } from '../../../support/cli.ts';
import { temporaryFolder } from '../../../support/folders.ts';

it("`inspect --entries` shows a definition's handlers and writes, and the date of its activation", async () => {
  const directory = temporaryFolder();
  const definition = shop({ commands: { reset: (db) => db.items.clear() } });
  const node = await RaftNode.open({
    id: 'a',
    bootstrap: { members: [{ id: 'a', address: 'a' }] },
    storage: fileStorage({ directory }),
    transport: memoryNetwork().transport('a'),
    stateMachine: definition.create(),
  });
  await node.ready();
  const api = definition.bind(node);
  const text = 'x'.repeat(100_000);
  await api.put({ id: ['oslo', 7], at: new Date(0), name: '\x1b[2J', text }, { idempotencyKey: 'k' });
  await api.add(5);
  await api.remove(['oslo', 7]);
  await api.refuse().catch(() => {});
  await api.reset();
  const { lastIndex } = node.status();
  await node.close();

  const inspect = (...flags) => kontiki('inspect', directory, '--entries', `1..${lastIndex}`, ...flags);
  const { out } = await inspect();
  expect(out).toMatch(/activates state machine version 1.* at the leader's date \d{4}-\d\d-\d\dT/);
  expect(out.match(/handler .*|^ {2}.*/gm)).toEqual([
    // This entry stores the secret of the cursors, which is not shown.
    'handler #expiry',
    'handler put',
    `  put items ["oslo",7] {"id":["oslo",7],"at":{"$date":"1970-01-01T00:00:00.000Z"},"name":"\\u001b[2J","text":"${text}"}`,
    'handler add',
    '  set total 5',
    'handler remove',
    '  delete items ["oslo",7]',
    'handler refuse ended with "no"',
    'handler reset',
    '  clear items',
  ]);
  const entries = (await inspect('--json')).out
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  expect(entries.filter(({ handler }) => handler).slice(1, 4)).toMatchObject([
    {
      handler: 'put',
      writes: [
        { action: 'put', table: 'items', key: ['oslo', 7], row: { at: { $date: expect.any(String) } } },
      ],
    },
    { handler: 'add', writes: [{ action: 'set', table: 'total', row: 5 }] },
    { handler: 'remove', writes: [{ action: 'delete', table: 'items', key: ['oslo', 7] }] },
  ]);
});
