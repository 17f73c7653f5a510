import { CommandRefused, cell, defineStateMachine, stream, table } from 'kontiki';
import { expect } from 'vitest';

/** Returns a small definition. Each section of `changes` adds to its own, as a deploy would. */
export function shop({ tables, commands, queries, timers, events, ...rest } = {}) {
  return defineStateMachine({
    replicate: 'writes',
    tables: { items: table((item) => item.id), total: cell(0), ...tables },
    events: { news: stream(), ...events },
    commands: {
      put: (db, item) => db.items.put(item),
      remove: (db, id) => db.items.delete(id),
      add: (db, amount) => db.total.set(db.total.get() + amount),
      later: (_db, [timer, id, delayMs], meta) => meta.timers.set(timer, id, delayMs),
      announce: (_db, text, { emit }) => emit('news', text),
      refuse(db, details, { emit }) {
        db.total.set(emit('news', 'undone'));
        throw new CommandRefused('no', details);
      },
      ...commands,
    },
    timers: { bump: (db) => db.total.set(db.total.get() + 1), ...timers },
    queries: { items: (db, range) => db.items.list(range), total: (db) => db.total.get(), ...queries },
    ...rest,
  });
}

/** Collects an event from all running replicas. */
export function eventsOf(cluster, name) {
  const events = [];
  for (const node of cluster.nodes) node.on(name, (event) => events.push(event));
  return events;
}

export async function expectAgreement(cluster) {
  await cluster.settle();
  expect(await cluster.leader.checkConsistency()).toMatchObject({ verdict: 'agreed' });
}

export const failure = (reason) => ({ name: 'CommandFailed', code: 'KONTIKI_COMMAND_FAILED', reason });

export function bug() {
  throw new TypeError('a bug');
}
