import { KontikiError } from 'kontiki';
import { serviceUnderFaults } from 'kontiki/lab';
import { eventStream } from 'kontiki/web';
import { expect, it } from 'vitest';
import { boxMachine, recordingLogger, withoutTimes } from './support.ts';

const machine = boxMachine();

it("streams run in the lab's virtual time, and end on a server that is cut off", async () => {
  const { logger, lines } = recordingLogger();
  let keepAlives = 0;
  const { warnings } = await serviceUnderFaults({
    module: { machine },
    world: () => ({ values: new Set<string>() }),
    async app(cluster, { world, signal }) {
      const box = machine.bind(cluster.machine());
      async function view(): Promise<void> {
        const { body } = await eventStream(box.content, undefined, { signal, logger, timeoutMs: 2000 });
        await box.put('written');
        for await (const chunk of body) {
          const text = withoutTimes(Buffer.from(chunk).toString());
          if (text.includes('alive')) keepAlives += 1;
          else world.values.add(text);
        }
      }
      while (!signal.aborted)
        await view().catch((error) => {
          if (!(error instanceof KontikiError)) throw error;
        });
    },
    check: (_, { values }) => values.has('data: "written"\n\n'),
    faults: ['partition', 'crash'],
    rounds: 1,
  });
  expect(warnings).toBeUndefined();
  expect(keepAlives).toBeGreaterThan(0);
  expect(lines).toContainEqual(expect.stringContaining('no replica could serve it for 2000 ms'));
});
