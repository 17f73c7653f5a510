import { defineStateMachine, queue } from 'kontiki';

export const MAIL = { to: 'ada@example.com', subject: 'Your booking', text: 'x'.repeat(100) };

export const machine = defineStateMachine({
  tables: { mail: queue<typeof MAIL>() },
  commands: {
    add(db, { count, when }: { count: number; when?: number }) {
      for (let left = count; left > 0; left -= 1) db.mail.add(MAIL, { when });
    },
    /** Deletes some of the tasks, and returns their number. */
    trim(db) {
      const tasks = db.mail.list({ limit: 2000 });
      for (const { id } of tasks) db.mail.delete(id);
      return tasks.length;
    },
  },
});

export const MODULE = new URL(import.meta.url);
