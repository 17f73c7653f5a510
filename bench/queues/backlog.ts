// Measures whether a claim costs more in a long queue. Each queue has one node in memory, so that only the processor counts.
import { RaftNode } from 'kontiki';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { median } from '../support/percentile.ts';
import { beginStep } from '../support/progress.ts';
import { row } from '../support/table.ts';
import { machine } from './machine.ts';

const [SHORT, LONG] = [1000, 1_000_000];
const TASKS_PER_TURN = 200;
const TURNS = 41;
const DAY_MS = 86_400_000;

type Office = Awaited<ReturnType<typeof officeWith>>;

export async function measureBacklogs(): Promise<void> {
  console.log('\nThe time for one task at a time, by the number of other tasks in its queue');
  row('', '1,000, µs', '1,000,000, µs', 'ratio');
  for (const [name, when] of [
    ['waiting', 0],
    ['delayed', DAY_MS],
  ] as const) {
    beginStep(`adding ${name} tasks`);
    await using short = await officeWith(SHORT, when);
    await using long = await officeWith(LONG, when);
    const turns: (readonly [short: number, long: number])[] = [];
    while (turns.length < TURNS) turns.push([await turnOf(short), await turnOf(long)]);
    const times = ([0, 1] as const).map((at) => median(turns.map((turn) => turn[at])).toFixed(0));
    row(name, ...times, median(turns.map(([a, b]) => b / a)).toFixed(2));
  }
}

async function officeWith(tasks: number, when: number) {
  const node = await RaftNode.open({
    id: 'a',
    bootstrap: { members: [{ id: 'a', address: 'a' }] },
    storage: memoryStorage(),
    transport: memoryNetwork().transport('a'),
    stateMachine: machine.create(),
  });
  await node.waitForLeader();
  const office = machine.bind(node);
  for (let left = tasks; left > 0; left -= TASKS_PER_TURN)
    await office.add({ count: TASKS_PER_TURN, when }, { timeoutMs: 60_000 });
  return { ...office, [Symbol.asyncDispose]: () => node.close() };
}

/** Adds as many tasks as it runs, and returns the microseconds for each. */
async function turnOf(office: Office): Promise<number> {
  await office.add({ count: TASKS_PER_TURN });
  const closing = new AbortController();
  const times: number[] = [];
  const onTask = (): unknown => times.push(performance.now()) === TASKS_PER_TURN && closing.abort();
  await office.mail.work(onTask, { signal: closing.signal });
  return (1000 * ((times.at(-1) as number) - (times[0] as number))) / (TASKS_PER_TURN - 1);
}
