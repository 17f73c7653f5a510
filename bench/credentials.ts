// Measures the processor time of a small call with a credential, beside the same call with the secret.
import { connect, createCredential } from '../src/client/index.ts';
import { Coordinator } from '../src/coordination/index.ts';
import { defineStateMachine, table } from '../src/index.ts';
import { start } from '../src/service/index.ts';
import { newSecret } from '../src/transport/tcp/tls/secret.ts';
import { median } from './support/percentile.ts';
import { beginStep } from './support/progress.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';
import { row } from './support/table.ts';

interface Seat {
  readonly id: number;
  readonly guest: string;
}

const machine = defineStateMachine({
  tables: { seats: table((seat: Seat) => seat.id) },
  commands: { book: (db, seat: Seat) => void db.seats.put(seat) },
  queries: { seat: (db, id: number) => db.seats.get(id) },
});

const CALLERS = 16;
const ROWS = 500;
const GRANTS = ['call:book', 'call:seat', 'write:seats/*'];
/** A standalone member would warn that it is one. */
const QUIET = { info(): void {}, warn(): void {}, error: console.error };

type Caller = ReturnType<typeof callerWith>;

interface Operation {
  /** The calls that each caller makes in a turn, which then takes some ten milliseconds. */
  readonly calls: number;
  run(caller: Caller, id: number): Promise<unknown>;
}

const OPERATIONS: Readonly<Record<string, Operation>> = {
  'a command': { calls: 10, run: ({ seats }, id) => seats.book({ id, guest: 'Ada' }) },
  'a query': { calls: 30, run: ({ seats }, id) => seats.seat(id) },
  'kv.put': { calls: 20, run: ({ kv }, id) => kv.put(`seats/${id}`, 'Ada') },
  // A put with a timeout of its own is a command by itself.
  'kv.put, unbatched': {
    calls: 10,
    run: ({ kv }, id) => kv.put(`seats/${id}`, 'Ada', { timeoutMs: 10_000 }),
  },
};

/** Runs the `credentials` benchmark. The member and its clients share this process, whose processor time covers a whole call. */
export function benchCredentials(scratch: string, rounds: number): Promise<void> {
  return inScratchDirectory({ scratch, name: 'credentials', bytesFree: 1e9 }, async (directory) => {
    const secret = newSecret();
    await using member = await start({ directory, module: { machine }, secret, logger: QUIET });
    const members = [`${member.id}=${member.address}`];
    await using first = callerWith(members, secret);
    await using again = callerWith(members, secret);
    await using named = callerWith(
      members,
      await createCredential({ secret, name: 'worker', allow: GRANTS }),
    );

    console.log(
      `\nThe processor time of a small call of ${CALLERS} callers, and its ratio to that with the secret`,
    );
    row('', 'secret, µs', 'secret again', 'credential');
    for (const [name, operation] of Object.entries(OPERATIONS)) {
      beginStep(name);
      await takeTurns([first, again, named], operation, rounds / 3);
      const [own = [], ...others] = await takeTurns([first, again, named], operation, rounds);
      // One snapshot or major collection costs as much as many turns, so it would decide a ratio of sums.
      const ratios = others.map((samples) => median(samples.map((us, round) => us / (own[round] as number))));
      row(name, median(own).toFixed(1), ...ratios.map((ratio) => ratio.toFixed(3)));
    }
  });
}

function callerWith(members: readonly string[], secret: string) {
  const [ofMachine, ofKeys] = [connect({ members, secret, group: 'machine' }), connect({ members, secret })];
  const coordinator = new Coordinator(ofKeys);
  return {
    seats: machine.bind(ofMachine),
    kv: coordinator.kv,
    async [Symbol.asyncDispose](): Promise<void> {
      await coordinator.close();
      await Promise.all([ofMachine.close(), ofKeys.close()]);
    },
  };
}

/**
 * Returns each caller's processor microseconds per call in each round. The order of a round is random, so that no periodic work
 * always falls to one caller.
 */
async function takeTurns(
  callers: readonly Caller[],
  operation: Operation,
  rounds: number,
): Promise<number[][]> {
  const tallies = callers.map((caller) => ({ caller, samples: [] as number[], rank: 0 }));
  for (let round = 0; round < rounds; round += 1) {
    for (const tally of tallies) tally.rank = Math.random();
    for (const { caller, samples } of tallies.toSorted((a, b) => a.rank - b.rank)) {
      const before = process.cpuUsage();
      await Promise.all(Array.from({ length: CALLERS }, () => callInTurn(caller, operation)));
      const { user, system } = process.cpuUsage(before);
      samples.push((user + system) / (CALLERS * operation.calls));
    }
  }
  return tallies.map(({ samples }) => samples);
}

async function callInTurn(caller: Caller, { calls, run }: Operation): Promise<void> {
  for (let call = 0; call < calls; call += 1) await run(caller, Math.floor(Math.random() * ROWS));
}
