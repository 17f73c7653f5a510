// The places in which a replica or a client retains values. `round` gets at most one lasting text, and a function that returns
// the short-lived texts that accompany it. `settle` releases whatever else would still hold those.
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

const ignore = () => {};
const all = (...lists) => Promise.all(lists.flat());
const bytesOf = (text) => new TextEncoder().encode(text);

async function freeAddress() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  await once(server.close(), 'close');
  return `127.0.0.1:${port}`;
}

export async function casesOf(dist) {
  const load = (path) => import(pathToFileURL(resolve(dist, 'src', path, 'index.js')).href);
  const paths = ['', 'storage', 'transport', 'client', 'coordination', 'level', 'service'];
  const kontiki = Object.assign({}, ...(await Promise.all(paths.map(load))));
  const { RaftHost, RaftNode, hooks, memoryStorage, tcpTransport, connect } = kontiki;
  const timing = { electionTimeoutMinMs: 60_000, electionTimeoutMaxMs: 120_000 };
  const machine = (more) => ({
    apply: ignore,
    query: (echo) => echo,
    snapshot: () => [],
    restore: ignore,
    ...more,
  });
  const withoutLog = { raft: { cacheBytesMax: 0 }, snapshots: kontiki.snapshotPolicy({ keepEntries: 0 }) };
  const dropLog = (node) => node.snapshot().then(() => new Promise((done) => setTimeout(done, 50)));

  async function soleNode(options) {
    const members = [{ id: 'a', address: await freeAddress() }];
    const transport = tcpTransport({ listen: members[0].address, reconnect: { fromMs: 1, toMs: 1 } });
    const common = { id: 'a', bootstrap: { members }, storage: memoryStorage(), serveClients: true };
    const node = await RaftNode.open({ ...common, ...withoutLog, transport, ...options });
    await node.ready({ timeoutMs: 60_000 });
    return Object.assign(node, { members });
  }

  /** Opens the groups `quiet` and `busy` on each host. Only the quiet one keeps its log. */
  async function hostsOf(ids, quiet = {}) {
    const members = await all(ids.map(async (id) => ({ id, address: await freeAddress() })));
    const common = { forwardProposals: true, serveClients: true };
    const open = ({ id, address }) =>
      RaftHost.open({
        id,
        storage: memoryStorage(),
        transport: tcpTransport({ listen: address, reconnect: { fromMs: 5, toMs: 20 } }),
        groups: (name) => ({ ...common, stateMachine: machine(), ...(name === 'busy' ? withoutLog : quiet) }),
        initialGroups: ['quiet', 'busy'].map((name) => ({ name, members })),
      });
    const hosts = await all(members.map(open));
    const [quiets, busies] = ['quiet', 'busy'].map((name) => hosts.map((host) => host.nodes.get(name)));
    await all([...quiets, ...busies].map((node) => node.ready({ timeoutMs: 60_000 })));
    const close = () => all(hosts.map((host) => host.close()));
    return { members, quiets, busies, close, settle: () => all(busies.map(dropLog)) };
  }

  async function logOfQuietGroup(role) {
    const { quiets, busies, ...rest } = await hostsOf(['a', 'b']);
    const at = quiets.findIndex((node) => node.status().role === role);
    const isLeader = (node) => node.status().role === 'leader';
    if (isLeader(busies[at]) !== isLeader(quiets[at]))
      await busies.find(isLeader).transferLeadership(quiets.find(isLeader).id);
    const propose = (nodes, texts) => texts.map((text) => nodes[at].propose(text));
    return {
      ...rest,
      round: ({ lasting, short }) => all(propose(busies, short()), propose(quiets, lasting)),
    };
  }

  /** A state machine that gets each round as one command. */
  async function applying(more, options) {
    const node = await soleNode({ stateMachine: machine(more), ...options });
    const round = ({ lasting, short }) => node.propose({ lasting, short: short() });
    return { node, round, settle: () => dropLog(node), close: () => node.close() };
  }

  async function unreadSubscription(readerOf) {
    const apply = ({ lasting, short }, meta) => {
      for (const text of [...lasting, ...short]) meta.emit('all', text, { keys: [text[0]] });
    };
    const { node, close, ...rest } = await applying({
      apply,
      [hooks]: { events: { all: { historyEvents: 100 } } },
    });
    const reader = readerOf(node);
    await reader.subscribe('all', { keys: { from: 'l', to: 'm' } }).ready();
    return { ...rest, close: () => reader.close().then(close) };
  }

  async function coordinated(options) {
    const node = await soleNode({
      ...kontiki.coordination({ historyRevisions: 100 }),
      ...withoutLog,
      ...options,
    });
    const coordinator = new kontiki.Coordinator(node);
    const put = (texts, more) => texts.map((text) => coordinator.kv.put(text.slice(0, 40), text, more));
    await all(put(['first', 'second']));
    const close = () => coordinator.close().then(() => node.close());
    const round = ({ lasting, short }) => all(put(short()), put(lasting));
    return { node, coordinator, put, round, settle: () => dropLog(node), close };
  }

  /** Keeps what `call` returns for the lasting text. */
  function keeping(call, close) {
    const kept = [];
    return {
      round: async ({ lasting, short }) =>
        kept.push(...(await call([...lasting, ...short()])).slice(0, lasting.length)),
      close: async () => [await close?.(), kept],
    };
  }

  const cases = {
    'log of a follower': () => logOfQuietGroup('leader'),
    'log of forwarded commands': () => logOfQuietGroup('follower'),

    async 'log beside refused commands'() {
      const node = await soleNode({ stateMachine: machine(), raft: { uncommittedBytesMax: 1 } });
      const propose = (text) => node.propose(text).catch(ignore);
      // The limit admits one command at a time. A round without a lasting one has nothing to be refused behind.
      const round = ({ lasting, short }) => lasting.length > 0 && all([...lasting, ...short()].map(propose));
      return { round, close: () => node.close() };
    },

    async 'proposals that wait for a leader'() {
      const transport = kontiki.memoryNetwork().transport('a');
      const options = { id: 'a', transport, storage: memoryStorage(), stateMachine: machine(), raft: timing };
      const node = await RaftNode.open(options);
      const wait = (text, signal) =>
        node.propose(text, { whenNoLeader: 'wait', timeoutMs: 1e6, signal }).catch(ignore);
      async function round({ lasting, short }) {
        const aborter = new AbortController();
        for (const text of lasting) void wait(text);
        const calls = short().map((text) => wait(text, aborter.signal));
        aborter.abort(null);
        await all(calls, nextTurn());
      }
      return { round, close: () => node.close() };
    },

    async 'session results'() {
      const { node, ...rest } = await applying({ apply: (text) => text });
      const busy = await node.session();
      const round = async ({ lasting, short }) => {
        const session = lasting.length > 0 && (await node.session());
        await all(
          short().map((text) => busy.propose(text)),
          lasting.map((text) => session.propose(text)),
        );
      };
      return { ...rest, round };
    },

    'strings of a state machine'() {
      const kept = [];
      return applying({ apply: ({ lasting }) => void kept.push(...lasting) });
    },

    'names of timers': () =>
      applying({
        apply: ({ lasting }, meta) => void lasting.map((name) => meta.timers.set(name, 1e9)),
        [hooks]: { timers: { fire: ignore } },
      }),

    'history of a quiet stream': () =>
      applying({
        apply({ lasting, short }, meta) {
          for (const text of lasting) meta.emit('quiet', text, { keys: [text] });
          for (const text of short) meta.emit('busy', text);
        },
        [hooks]: { events: { quiet: {}, busy: { historyEvents: 100 } } },
      }),

    async 'history beside refused commands'() {
      const apply = ([text, isRefused], meta) => {
        meta.emit('all', text);
        if (isRefused) throw new kontiki.CommandRefused('not this one');
      };
      const { node, ...rest } = await applying({ apply, [hooks]: { events: { all: {} } } });
      const propose = (texts, isRefused) =>
        texts.map((text) => node.propose([text, isRefused]).catch(ignore));
      return { ...rest, round: ({ lasting, short }) => all(propose(lasting, false), propose(short(), true)) };
    },

    'unread events on a node': () => unreadSubscription((node) => node),
    'unread events on a client': () => unreadSubscription(({ members }) => connect({ members })),

    async 'calls to a stalled group'() {
      let resume;
      const stall = new Promise((done) => (resume = done));
      const quiet = { stateMachine: machine({ apply: () => stall }), applyStallMs: 1e6, sessionWindow: 1000 };
      const { members, settle, close } = await hostsOf(['a'], quiet);
      const [stalled, busy] = ['quiet', 'busy'].map((group) =>
        connect({ members, group, requestTimeoutMs: 1e6 }),
      );
      const propose = (client, texts) => texts.map((text) => client.propose(bytesOf(text)).catch(ignore));
      propose(stalled, ['first']);
      return {
        round: ({ lasting, short }) =>
          all(propose(stalled, lasting).slice(1), propose(busy, short()), nextTurn()),
        settle,
        close: () => all(resume(), stalled.close(), busy.close()).then(close),
      };
    },

    async 'answers that a client keeps'() {
      const node = await soleNode({ stateMachine: machine() });
      const client = connect({ members: node.members });
      return keeping(client.read.bind(client), () => client.close().then(() => node.close()));
    },

    'keys and values': () => coordinated(),

    async 'keys of a lease'() {
      const { coordinator, put, ...rest } = await coordinated();
      const lease = await coordinator.leases.grant({ ttlMs: 600_000 });
      return { ...rest, round: ({ lasting, short }) => all(put(short()), put(lasting, { lease })) };
    },

    async 'leases and locks'() {
      const { coordinator, put, ...rest } = await coordinated();
      async function hold(name) {
        const lease = await coordinator.leases.grant({ ttlMs: 600_000 });
        await new Promise((held) => {
          const untilLost = ({ signal }) => once(signal, 'abort', held());
          coordinator.locks.request(name, { lease }, untilLost).catch(ignore);
        });
      }
      return { ...rest, round: ({ lasting, short }) => all(put(short()), lasting.map(hold)) };
    },

    async jobs() {
      const { coordinator, put, ...rest } = await coordinated();
      const schedule = (name) => void coordinator.jobs.schedule(name.replaceAll('/', '-'), 1e9, ignore);
      const round = ({ lasting, short }) =>
        all(put(short()), lasting.map(schedule), coordinator.kv.put('turn', 1));
      return { ...rest, round };
    },

    async mirror() {
      const { coordinator, ...rest } = await coordinated();
      await coordinator.kv.mirror('');
      const steps = (texts) => texts.map((text) => ({ put: text.slice(0, 40), value: text }));
      const round = ({ lasting, short }) =>
        coordinator.kv.transaction({ success: steps([...lasting, ...short()]) });
      return { ...rest, round };
    },

    async 'restored keys'() {
      const storage = memoryStorage();
      let [store, rounds] = [await coordinated({ storage }), 0];
      function round({ lasting, short }) {
        rounds += 1;
        const put = (text, at) => store.coordinator.kv.put(`${String(rounds).padStart(20)}/${at}`, text);
        return all(
          lasting.map((text) => put(text, 'kept')),
          short().map(put),
        );
      }
      async function settle() {
        await store.settle().then(store.close);
        store = await coordinated({ storage });
        for (; rounds > 0; rounds -= 1) {
          const prefix = `${String(rounds).padStart(20)}/`;
          await store.coordinator.kv.delete({ from: `${prefix}0`, to: `${prefix}a` });
        }
        await all(store.put(Array.from({ length: 200 }, () => 'last'))).then(store.settle);
      }
      return { round, settle, close: () => store.close() };
    },

    decodeItems: () => keeping((texts) => kontiki.decodeItems(kontiki.encodeItems(texts))),

    'decodeItems with msgpackCodec'() {
      const options = { codec: kontiki.msgpackCodec() };
      return keeping(
        async (texts) => (await kontiki.decodeItems(kontiki.encodeItems([texts], options), options))[0],
      );
    },

    async 'SQL rows'() {
      const cluster = await kontiki.start({ temporary: true, sql: {} });
      const sql = 'SELECT value, CAST(value AS BLOB) FROM json_each(?)';
      return keeping(
        async (texts) => (await cluster.sql.execute(sql, [JSON.stringify(texts)])).rows,
        () => cluster.close(),
      );
    },

    async 'values of LevelDB'() {
      const directory = mkdtempSync(join(tmpdir(), 'kontiki-'));
      const stateMachine = kontiki.levelStateMachine({
        directory,
        valueEncoding: 'buffer',
        apply: (store, text) => void store.put(text[0], Buffer.from(text)),
        query: (store, texts) => all(texts.map((text) => store.get(text[0]))),
      });
      const node = await soleNode({ stateMachine });
      await all(['l'.repeat(40), 's'.repeat(200)].map((text) => node.propose(text)));
      const close = () => node.close().then(() => rmSync(directory, { recursive: true }));
      return keeping(node.read.bind(node), close);
    },
  };
  return cases;
}
