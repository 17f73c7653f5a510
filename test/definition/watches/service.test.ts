import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { moduleWith, started } from '../../service/support.ts';

it("a watch follows the machine in a service's worker, and ends with the service", async () => {
  const module = moduleWith(`
    import { cell, defineStateMachine } from 'kontiki';
    export const machine = defineStateMachine({
      replicate: 'writes',
      tables: { text: cell('') },
      commands: { post: (db, text) => void db.text.set(text) },
      queries: { text: (db) => db.text.get() },
    });`);
  const service = await started({ temporary: true, thread: 'worker', module });
  const board = (await import(pathToFileURL(module).href)).machine.bind(service.machine());
  const watch = board.text.watch();
  expect((await watch.next()).value).toBe('');
  for (const text of ['short', 'long'.repeat(100_000)]) {
    const next = watch.next();
    await board.post(text);
    expect((await next).value).toBe(text);
    for await (const value of board.text.watch()) {
      expect(value).toBe(text);
      break;
    }
  }
  const last = watch.next().catch((error: unknown) => error);
  await service.close();
  expect(await last).toMatchObject({ name: 'Closed' });
});
