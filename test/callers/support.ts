import { defineStateMachine, stream, table } from 'kontiki';
import { connect, connectAdmin, createCredential } from 'kontiki/client';
import { onTestFinished } from 'vitest';
import { secretDial } from '../../src/client/secret-dial.ts';
import { nodeClock } from '../../src/platform/system/node-clock.ts';
import { SECRET } from '../transport/secrets.ts';

export const defineNotes = (options = {}) =>
  defineStateMachine({
    replicate: 'writes',
    tables: { notes: table((note) => note.id) },
    events: { saved: stream() },
    commands: {
      save(db, id, { caller, user, emit, timers }) {
        db.notes.put({ id, caller, user });
        emit('saved', id);
        if (id === 'with a timer') timers.set('stamp', 'of the timer', 0);
        return [caller, user, db.notes.size];
      },
      erase: (db, id) => db.notes.delete(id),
    },
    timers: { stamp: (db, id, { caller, user }) => db.notes.put({ id, caller, user }) },
    queries: {
      who: (db, _input, { caller, user }) => [caller, user, db.notes.size],
      note: (db, id) => db.notes.get(id),
    },
    ...options,
  });

export const notes = defineNotes();

export const credential = (name, allow, options = {}) =>
  createCredential({ secret: SECRET, name, allow, ...options });

function closedWithTest(client) {
  onTestFinished(() => client.close());
  return client;
}

/** Returns a client that can reach only the member `id`, so that its calls pass through that one. */
export function clientThrough(id, members, secret, options = {}) {
  const dial = secretDial(secret, { clock: nodeClock(), handshakeTimeoutMs: 5000, keepAliveMs: 2000 });
  const onlyOne = (to, hello, owner) => {
    if (to.id === id) return dial(to, hello, owner);
    setImmediate(() => owner.closed('this member is out of reach'));
    return { queuedBytes: 0, send() {}, close() {} };
  };
  return closedWithTest(
    connect({ members, platform: { dial: onlyOne }, requestTimeoutMs: 30_000, ...options }),
  );
}

export const clientOf = (members, secret, options = {}) =>
  closedWithTest(connect({ members, secret, ...options }));
export const adminOf = (members, secret, options = {}) =>
  closedWithTest(connectAdmin({ members, secret, ...options }));
