import { CommandRefused, cell, defineStateMachine, stream } from '../../../src/index.ts';

export class Counter {
  total = 0;
  apply(amount: number): number {
    if (this.total + amount < 0) throw new CommandRefused('too little', { total: this.total });
    this.total += amount;
    return this.total;
  }
  query(): number {
    return this.total;
  }
}

export const counter = { stateMachine: () => new Counter(), seed: 1, runs: 1 };

export const room = defineStateMachine({
  tables: { guest: cell('') },
  events: { left: stream<string>() },
  commands: {
    hold(db, guest: string, { timers }) {
      if (db.guest.get() !== '') throw new CommandRefused('the room is taken');
      db.guest.set(guest);
      timers.set('expire', 'room', 3000);
      return `welcome, ${guest}`;
    },
  },
  timers: {
    expire(db, _id, { emit }) {
      emit('left', db.guest.get());
      db.guest.set('');
    },
  },
  queries: { guest: (db) => db.guest.get() },
});
