import { connect } from 'kontiki/client';
import { expect } from 'vitest';
import { CommandRefused, cell, defineStateMachine, queue, table } from '../../../src/index.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';

/** A definition with one queue, and with shards that leases own. */
export const office = (settings = {}, options = {}) =>
  defineStateMachine({
    tables: {
      mail: queue(settings),
      sent: table((row) => row.id),
      shards: table((shard) => shard.id, { lease: (shard) => shard.lease }),
      isBroken: cell(false),
    },
    commands: {
      add: (db, [payload, given]) => db.mail.add(payload, given),
      addMany(db, [count, given]) {
        for (let at = 0; at < count; at += 1) db.mail.add(at, given);
      },
      put: (db, row) => void db.mail.put(row),
      limit: (db, [group, limit]) => db.mail.setConcurrency(group, limit),
      change: (db, [id, fields]) => void db.mail.put({ ...db.mail.get(id), ...fields }),
      /** Runs several of these steps in one entry. */
      steps(db, steps) {
        for (const [method, ...given] of steps) db.mail[method](...given);
      },
      cancel: (db, id) => db.mail.delete(id),
      later: (_db, id, { timers }) => timers.set('remind', id, 100),
      note: (db, id, { token, lease }) => db.sent.put({ id, token, lease }),
      finish(db) {
        const { id, payload } = db.mail.current();
        db.sent.put({ id, payload });
        db.mail.delete(id);
      },
      take(db, id, { lease, token }) {
        if (db.shards.get(id) !== undefined) throw new CommandRefused('taken');
        return db.shards.put({ id, lease, token });
      },
      breaks: (db, isBroken) => db.isBroken.set(isBroken),
    },
    timers: { remind: (db, id) => void db.mail.add(id) },
    leaseEnded(db, lease) {
      if (db.isBroken.get()) throw new CommandRefused('not now');
      for (const { id } of db.shards.list({ index: 'lease', prefix: [lease] })) db.shards.delete(id);
    },
    queries: {
      tasks: (db) => db.mail.list({ index: 'state' }),
      sent: (db) => db.sent.list(),
      shards: (db) => db.shards.list(),
    },
    ...options,
  });

/**
 * Runs a script on three replicas in virtual time. `client(grants)` returns a client with `cut()` and `mend()`. `work` starts a worker
 * that the test closes at its end, unless the script has called its `close`.
 */
export function play(definition, script) {
  const cluster = new VirtualCluster(() => definition.create());
  const [clients, workers, warnings] = [[], [], []];
  let caller: object | undefined;
  cluster.options = { serveClients: true, forwardProposals: true };
  const withCaller = (id) => {
    const transport = cluster.network.transport(id);
    const serve = transport.serveClients.bind(transport);
    transport.serveClients = (group, accept) =>
      serve(group, (channel) => accept(Object.assign(channel, { caller })));
    return { transport };
  };
  const client = async (grants?) => {
    caller = grants && { name: `caller${clients.length}`, grants, issuedAt: 0, expiresAt: null };
    const members = cluster.ids.map((id) => ({ id, address: id }));
    const inner = connect({ members, platform: cluster.clientPlatform });
    clients.push(inner);
    await inner.waitForLeader();
    await cluster.sleep(100);
    return breakable(inner, cluster, warnings);
  };
  const work = (target, handler, options = {}, code = definition) => {
    const closing = new AbortController();
    const done = code.bind(target).mail.work(handler, { signal: closing.signal, ...options });
    const close = () => {
      closing.abort();
      return done;
    };
    workers.push(close);
    return { close, done };
  };
  return cluster.play(async () => {
    await cluster.startAll(withCaller);
    const api = definition.bind(await client());
    const drained = async () => {
      for (let left = 6000; (await api.tasks()).some(({ state }) => state !== 'dead'); left -= 1) {
        if (left === 0) throw new Error('the queue has not drained within ten minutes');
        await cluster.sleep(100);
      }
    };
    await script({ cluster, api, client, work, drained, warnings });
    await Promise.allSettled(workers.map((close) => close()));
    await Promise.all(clients.map((one) => one.close()));
    await cluster.close();
  });
}

/** Wraps a client, so that a test can cut it off, lose its answers, and advance its clock without running its timers. */
function breakable(inner, cluster, warnings) {
  const { clock, random } = cluster.clientPlatform;
  const logger = { warn: (_fields, message) => warnings.push(message) };
  const target = {
    isCut: false,
    blockedMs: 0,
    losesAnswer: (_call) => false,
    calls: [],
    inner,
    async propose(call, options) {
      target.calls.push(call);
      if (target.isCut) throw new Error('cut off');
      const answer = await inner.propose(call, options);
      if (target.losesAnswer(call)) throw new Error('the answer was lost');
      return answer;
    },
    read: (call, options) => inner.read(call, options),
    subscribe: (stream, options) => inner.subscribe(stream, options),
  };
  const blocked = {
    now: () => clock.now() + target.blockedMs,
    wall: () => clock.wall() + target.blockedMs,
    setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
    clearTimer: (timer) => clock.clearTimer(timer),
    endOfTurn: (callback) => clock.endOfTurn(callback),
  };
  return Object.assign(target, { [Symbol.for('kontiki.home')]: { clock: blocked, random, logger } });
}

export const aborted = (signal) =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));

export const refusal = (reason) => ({ name: 'CommandRefused', details: expect.objectContaining({ reason }) });
