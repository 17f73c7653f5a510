import { defineStateMachine, queue } from '../../src/index.ts';

export const MAIL = { to: 'ada@example.com', subject: 'Your booking', text: 'x'.repeat(100) };

export const machine = defineStateMachine({
  tables: { mail: queue<typeof MAIL>() },
  commands: {
    add(db, { count, when }: { count: number; when?: number }) {
      for (let left = count; left > 0; left -= 1) db.mail.add(MAIL, { when });
    },
  },
});
