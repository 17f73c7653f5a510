import { Instruments } from '../../../src/node/base/instruments.ts';
import { ReadQueue } from '../../../src/node/reads/read-queue.ts';
import { ManualClock } from '../manual-clock.ts';

/** Returns a read queue whose core, state machine and clock the test controls. */
export function setUp(pendingMax = 10) {
  const clock = new ManualClock();
  const state = {
    index: 5 as number | null,
    query: (q: string): string => {
      if (q === 'bad') throw new Error('no such thing');
      return `${q} at ${state.index}`;
    },
  };
  const requests: { readonly sequence: number; readonly lease: boolean }[] = [];
  const cancelled: number[] = [];
  const core = { boot: 1 as number | null, staleness: 40 as number | null, isQuiescent: false };
  const queue = new ReadQueue<string, string>(
    {
      forCaller: (value) => value,
      clock,
      instruments: new Instruments({ id: 'n1', group: 'default' }, clock),
      applier: {
        unfinishedReplay: null,
        get readableIndex() {
          return state.index;
        },
      },
      replica: {
        running: null,
        requestRead: (lease) => {
          if (core.boot === null) return null;
          requests.push({ sequence: requests.length + 1, lease });
          return { boot: core.boot, sequence: requests.length };
        },
        cancelRead: ({ sequence }) => void cancelled.push(sequence),
        staleness: () => core.staleness,
        wake: () => {},
        wakeIfQuiescent: () => core.isQuiescent,
      },
    },
    { timeoutMs: 100, pendingMax },
    state,
  );
  return { clock, state, queue, requests, cancelled, core };
}
