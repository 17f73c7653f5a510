// Programs that pass bytes through each part of the package. `Buffer` and `TextEncoder` keep Node's own classes under jsdom,
// while `new Uint8Array()` and `new ArrayBuffer()` give those of its window.
import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { cell, defineStateMachine, hooks, RaftNode, table } from 'kontiki';
import { connect, connectAdmin } from 'kontiki/client';
import { certify, fc, replicaDirectory, serviceUnderFaults, simulate, underFaults } from 'kontiki/lab';
import { levelStateMachine } from 'kontiki/level';
import { start } from 'kontiki/service';
import { fileStorage, memoryStorage } from 'kontiki/storage';
import { storageConformance } from 'kontiki/storage/conformance';
import { memoryNetwork } from 'kontiki/transport';

const encode = (value) => new TextEncoder().encode(JSON.stringify(value));
const decode = (bytes) => JSON.parse(Buffer.from(bytes).toString());
const allBytes = () => [Buffer.from('12'), encode(12), Uint8Array.of(49, 50)];
const once = { seed: 1, runs: 1, timeMs: 1000 };

const files = defineStateMachine({
  replicate: 'writes',
  tables: { files: table((file) => file.name), saves: cell(0) },
  commands: {
    save(db, file) {
      db.saves.set(db.saves.get() + 1);
      return db.files.put(file);
    },
  },
  queries: { content: (db, name) => db.files.get(name)?.content },
});

class Counter {
  total = 0;
  [hooks] = { digest: () => encode(this.total) };
  apply(amount) {
    this.total += amount;
    return this.total;
  }
  query() {
    return this.total;
  }
  snapshot() {
    return [encode(this.total)];
  }
  async restore(chunks) {
    this.total = decode(await buffer(chunks));
  }
}

async function storesBytes({ kv, machine }) {
  for (const content of allBytes()) {
    await kv.put('key', content);
    assert.equal(decode((await kv.get('key')).value), 12);
    await machine.save({ name: 'a', content });
    assert.equal(decode(await machine.content('a')), 12);
  }
}

export const cases = {
  async 'underFaults with a definition'() {
    const file = fc.record({ name: fc.constantFrom('a', 'b'), content: fc.constantFrom(...allBytes()) });
    const queries = { content: fc.constant('a') };
    assert(
      (await underFaults({ ...once, stateMachine: files, commands: { save: file }, queries })).commands > 0,
    );
  },

  async 'underFaults with a codec and snapshots'() {
    const options = { stateMachine: () => new Counter(), codec: { encode, decode }, commands: fc.nat(9) };
    assert((await underFaults({ ...once, ...options })).commands > 0);
  },

  async 'underFaults with state on disk'() {
    const stateMachine = () =>
      levelStateMachine({
        directory: replicaDirectory(),
        apply: (db, amount) => db.put('last', String(amount)),
        query: (db) => db.get('last'),
      });
    assert((await underFaults({ ...once, stateMachine, commands: fc.nat(9) })).commands > 0);
  },

  simulate: () =>
    simulate({ ...once, stateMachine: files }, async (cluster) => {
      const calls = files.bind(cluster.client());
      for (const content of allBytes())
        assert.equal(decode((await calls.save({ name: 'a', content })).content), 12);
      const node = await cluster.leader();
      await node.snapshot();
      cluster.inject({ crash: node.id, for: '100ms' });
      assert.equal(decode(await calls.content('a')), 12);
    }),

  serviceUnderFaults: () =>
    serviceUnderFaults({
      seed: 1,
      module: { machine: files },
      runs: 1,
      html: false,
      app: ({ kv }) => kv.put('started', Buffer.from('12')),
      check: (cluster) => storesBytes({ kv: cluster.kv, machine: files.bind(cluster.machine()) }),
    }),

  async certify() {
    const open = (platform) => fileStorage({ directory: '/data', platform });
    assert.equal((await certify(open, { crashStates: 10, damagedStates: 10 })).failure, null);
  },

  async 'a service with SQL'() {
    const sql = {
      migrations: ['CREATE TABLE files (content BLOB)'],
    };
    const service = await start({ temporary: true, thread: 'main', module: { machine: files }, sql });
    await storesBytes({ kv: service.kv, machine: files.bind(service.machine()) });
    for (const content of [...allBytes(), encode(12).buffer, Uint8Array.of(49, 50).buffer]) {
      const result = await service.sql.execute('INSERT INTO files VALUES (?) RETURNING content', [content]);
      assert(result.rows[0].content instanceof ArrayBuffer);
      assert.deepEqual(result.toJSON().rows, [[btoa('12')]]);
    }
    await service.close();
  },

  async 'a node with a client and a backup'(directory) {
    const network = memoryNetwork();
    const members = [{ id: 'a', address: 'a' }];
    const node = await RaftNode.open({
      id: 'a',
      bootstrap: { members },
      storage: fileStorage({ directory }),
      transport: network.transport('a'),
      stateMachine: new Counter(),
      codec: { encode, decode },
      serveClients: true,
      serveAdmin: { insecure: true },
    });
    const options = { members, platform: { dial: network.dial } };
    const [client, admin] = [connect({ ...options, codec: { encode, decode } }), connectAdmin(options)];
    assert.equal(await client.propose(5), 5);
    await node.snapshot();
    let size = 0;
    for await (const chunk of admin.backup()) size += chunk.length;
    assert(size > 0);
    for (const one of [client, admin, node]) await one.close();
  },

  async 'the conformance suite of storages'() {
    const tests = [];
    const runner = { describe: (_name, body) => body(), it: (_name, test) => tests.push(test) };
    storageConformance(runner, 'memory', async () => {
      const storage = memoryStorage();
      return { storage: () => storage, dispose: async () => {} };
    });
    assert(tests.length > 0);
    for (const test of tests) await test();
  },
};
