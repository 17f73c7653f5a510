// The limits of a replica with any state machine, from docs/reference/bounds.md, docs/reference/state-machines.md#timers-and-events and docs/reference/state-machines.md#subscriptions.
import { decodeItems, encodeItems, hooks, type StateMachineHooks, type TimedMeta } from '../../src/index.ts';
import { HOUR_MS, type LimitCases, repeat, Solo, spin, startAll, until } from './set-up.ts';
import { phase } from './turns.ts';

const TIMERS = 500_000;
const ITEMS = 1_000_000;
const PENDING = 65_536;
const SESSIONS = 10_000;
const SESSION_WINDOW = 128;

/** A command sets timers or emits events with the numbers from `from` on, or only takes time. */
interface Command {
  readonly from?: number;
  readonly timers?: number;
  readonly events?: number;
  readonly spinMs?: number;
  readonly padding?: Uint8Array;
}

class Machine {
  readonly [hooks]: StateMachineHooks;
  readonly #chunks: number;

  constructor({ fireMs = 0, chunks = 0, historyEvents = 10_000 } = {}) {
    this.#chunks = chunks;
    this[hooks] = { events: { stream: { historyEvents } }, timers: { fire: () => spin(fireMs) } };
  }

  apply({ from = 0, timers = 0, events = 0, spinMs = 0 }: Command, meta: TimedMeta): number {
    for (let n = from; n < from + timers; n += 1) meta.timers.set(`timer/${n}`, HOUR_MS);
    for (let n = from; n < from + events; n += 1) meta.emit('stream', n, { keys: [`${n}`] });
    spin(spinMs);
    return from;
  }

  query(spinMs: number): void {
    spin(spinMs);
  }

  *snapshot(): Generator<Uint8Array> {
    for (let left = this.#chunks; left > 0; left -= 1) {
      spin(1);
      yield Buffer.alloc(64 * 1024);
    }
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const _ of chunks) spin(1);
  }
}

/** The guide's state machine, except that one command sells a thousand seats. */
class Seats {
  sold = new Map<string, string>();

  apply(from: number): void {
    for (let n = from; n < from + 1000; n += 1)
      this.sold.set(`seat/${n}`.padEnd(20), Buffer.alloc(80, `${n} `).toString());
  }

  query(): void {}

  snapshot(): Iterable<Uint8Array> {
    return encodeItems(this.sold);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.sold = await decodeItems(chunks, { into: new Map<string, string>() });
  }
}

export const NODE_CASES: LimitCases = {
  items: {
    description: 'a Map of 1,000,000 entries of 100 bytes, with encodeItems and decodeItems',
    async run() {
      const solo = await Solo.open(() => ({ stateMachine: new Seats() }));
      await repeat(ITEMS / 1000, 1, (n) => solo.node.propose(1000 * n));
      await solo.measureState();
    },
  },
  'slow-machine': {
    description:
      'a synchronous state machine whose commands, queries, timers and 1,000 chunks take 1 ms each',
    async run() {
      const solo = await Solo.open(() => ({ stateMachine: new Machine({ fireMs: 1, chunks: 1000 }) }));
      await phase('1,024 commands', () => repeat(1024, 1024, () => solo.node.propose({ spinMs: 1 })));
      await phase('1,024 reads', () => repeat(1024, 1024, () => solo.node.read(1)));
      await solo.node.propose({ timers: 512 });
      await phase('512 timers due together', () => fireTimers(solo));
      await solo.restart('replay');
      await solo.measureState();
    },
  },
  requests: {
    description: '65,536 pending requests, and a command of 16 MiB',
    async run() {
      const { node } = await Solo.open(() => ({ stateMachine: new Machine() }));
      const padding = Buffer.alloc(16 * 1024 * 1024 - 64);
      await phase('the largest command', () => node.propose({ padding }));
      const gated = await openGated();
      await phase('pending proposals', () => gated.answerTogether(() => gated.node.propose(false)));
      await phase('pending reads', () => gated.answerTogether(() => gated.node.read(null)));
    },
  },
  timers: {
    description: '500,000 timers',
    async run() {
      const solo = await Solo.open(() => ({ stateMachine: new Machine() }));
      const setAll = (): Promise<void> =>
        repeat(TIMERS / 100, 16, (n) => solo.node.propose({ from: 100 * n, timers: 100 }));
      await phase('set', setAll);
      await phase('replace', setAll);
      await solo.measureState();
      await phase('fire together', () => fireTimers(solo));
    },
  },
  events: {
    description: 'a history of 16 MiB in 1,000,000 events',
    async run() {
      const solo = await Solo.open(() => ({ stateMachine: new Machine({ historyEvents: 1_000_000 }) }));
      await phase('emit', () => repeat(11_000, 16, (n) => solo.node.propose({ from: 100 * n, events: 100 })));
      await phase('scan for one key', async () => {
        const keys = { from: '1099999', to: '1099999\0' };
        for await (const _ of solo.node.subscribe('stream', { after: 100_000, keys })) break;
      });
      await solo.measureState();
    },
  },
  subscriptions: {
    description: '65,536 subscriptions',
    async run() {
      const { node } = await Solo.open(() => ({ stateMachine: new Machine() }));
      let received = 0;
      await phase('subscribe', () =>
        repeat(PENDING, 256, async () => {
          const subscription = node.subscribe('stream');
          (async () => {
            for await (const _ of subscription) received += 1;
          })().catch(() => {});
          await subscription.ready();
        }),
      );
      await phase('one event for all', async () => {
        await node.propose({ events: 1 });
        await until(() => received === PENDING);
      });
      await phase('close', () => node.close());
    },
  },
  sessions: {
    description: '10,000 sessions with 128 stored results each',
    async run() {
      const solo = await Solo.open(() => ({
        stateMachine: new Machine(),
        sessionTimeStepMaxMs: HOUR_MS / 4,
      }));
      await phase('open, propose and evict', () =>
        repeat(SESSIONS + 100, 4, async () => {
          const session = await solo.node.session();
          await Promise.all(Array.from({ length: SESSION_WINDOW }, () => session.propose({})));
        }),
      );
      await solo.measureState();
      await phase('expire together', () =>
        until(async () => {
          solo.skip(HOUR_MS / 4);
          await (await solo.node.session()).close();
          return solo.node.metrics().raft_sessions === 0;
        }),
      );
    },
  },
};

async function fireTimers(solo: Solo<Command, number, number, void>): Promise<void> {
  solo.skip(2 * HOUR_MS);
  await solo.node.propose({});
  await until(() => solo.node.metrics().raft_timers_pending === 0);
}

/** Opens a replica whose state machine can be held up, so that requests pile up and then become ready together. */
async function openGated() {
  let open = (): void => {};
  const apply = (isHeld: boolean): Promise<void> | undefined =>
    isHeld ? new Promise((resolve) => (open = resolve)) : undefined;
  const { node } = await Solo.open(() => ({ stateMachine: { apply, query: (_: null) => null } }));
  const answerTogether = async (request: () => Promise<unknown>): Promise<void> => {
    const held = node.propose(true);
    await until(() => node.metrics().raft_apply_backlog > 0);
    const requests = await startAll(PENDING - 1, request);
    open();
    for (const one of [held, ...requests]) await one;
  };
  return { node, answerTogether };
}
