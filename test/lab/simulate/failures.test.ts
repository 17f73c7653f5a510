import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { type ScriptedCluster, ScriptFailed, type SimulateOptions, simulate } from '../../../lab/index.ts';
import { CommandRefused } from '../../../src/index.ts';
import { Counter, counter, room } from './machines.ts';

type Script = (cluster: ScriptedCluster<Counter>) => Promise<unknown>;

async function failureOf(
  script: Script,
  options: Partial<SimulateOptions<Counter>> = {},
): Promise<ScriptFailed> {
  const error = await simulate({ ...counter, replicas: 1, ...options }, script).catch((thrown) => thrown);
  expect(error).toBeInstanceOf(ScriptFailed);
  return error;
}

const firstFrame = ({ stack = '' }: Error): string | undefined => /^ +at .*/m.exec(stack)?.[0];

it("a failure has its seed, the script's stack, and the last calls and faults", async () => {
  let runs = 0;
  const error = await failureOf(
    async function overdraw(cluster) {
      runs += 1;
      cluster.inject({ crash: 'n1', for: '10ms' });
      await cluster.client().propose(5);
      await cluster.node('n1').propose(-4 - runs);
    },
    { runs: 3 },
  );
  expect(error).toMatchObject({ seed: 2, cause: expect.any(CommandRefused) });
  expect(error.message).toMatch(
    /crash: n1.*client 1: propose\(5\) -> 5.*n1: propose\(-6\) -> the refusal 'too little'.*replay: '2:0@/s,
  );
  expect(firstFrame(error)).toMatch(/overdraw .*failures.test.ts/);
});

it.each<[string, Script, string]>([
  ['a file', () => stat('.'), 'real I/O'],
  ['a promise that nothing settles', () => new Promise(() => {}), 'never settled'],
  [
    'a leader without a quorum',
    (cluster) => cluster.inject({ crash: 'all' }) && cluster.leader(),
    'still waits for a leader with a quorum',
  ],
  [
    'a paused node',
    (cluster) => cluster.inject({ pause: 'n1' }) && cluster.node('n1').propose(1),
    'still waits for propose(1) on n1',
  ],
])('a script that waits for %s fails, and says so', async (_, script, words) => {
  const error = await failureOf(script);
  expect(error.message).toContain(words);
  expect(firstFrame(error)).toContain('failures.test.ts');
});

it('an endless loop fails, but long sleeps and long faults do not', async () => {
  const options = { ...counter, replicas: 1, timeMs: 1 };
  const { message } = await failureOf(async (cluster) => {
    cluster.inject({ crash: 'n1' });
    while (cluster.node('n1').status() === null) await cluster.sleep(500);
  }, options);
  expect(message).toMatch(/waits for sleep\(500\).*endless loop/);
  await simulate(options, async (cluster) => {
    const crash = cluster.inject({ crash: 'n1' });
    await cluster.sleep(100_000);
    cluster.inject({ crash: 'n1', for: '100s' });
    crash.heal();
    await cluster.leader();
  });
});

it('a fault that never begins fails the script', async () => {
  const { message } = await failureOf(async (cluster) =>
    cluster.inject({ crash: 'it', when: 'snapshot-received' }),
  );
  expect(message).toContain('never began: snapshot-received did not happen');
});

it('a rejection that nothing handles fails the script', async () => {
  const { cause } = await failureOf(async (cluster) => {
    void cluster.client().propose(-1);
    await cluster.sleep(500);
  });
  expect(cause).toBeInstanceOf(CommandRefused);
});

class Lottery extends Counter {
  override apply = (): number => Math.random();
}

class Careless extends Counter {
  override apply(): number {
    this.total += 1;
    throw new CommandRefused('too late');
  }
}

it.each<[string, Partial<SimulateOptions<Counter>>]>([
  ['invariant', { invariant: ({ total }) => total < 5 }],
  ['model', { model: () => ({ apply: () => 0 }) }],
  ['replicas-differ', { stateMachine: () => new Lottery(), replicas: 3 }],
  ['half-done', { stateMachine: () => new Careless() }],
])('the check %s fails a script that asserts nothing', async (kind, options) => {
  const { cause } = await failureOf(
    (cluster) =>
      cluster
        .client()
        .propose(5)
        .catch(() => {}),
    options,
  );
  expect(cause).toMatchObject({ name: 'StateMachineAtFault', kind });
});

it("Raft's checkers notice that a committed command is lost", async () => {
  const { message } = await failureOf(async (cluster) => {
    await cluster.node('n1').propose(5);
    cluster.inject({ wipe: 'all' }).heal();
    await cluster.leader();
  });
  expect(message).toMatch(/the checker [a-z-]+ failed/);
});

it('the report shows commands and results as text, and an unwritable one does not hide a failure', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-script-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const html = join(folder, 'new', 'run.html');
  await simulate({ ...counter, stateMachine: room, replicas: 1, html }, async (cluster) => {
    const desk = room.bind(cluster.client());
    await desk.hold('<b>Zoë');
    await desk.guest();
  });
  const page = readFileSync(html, 'utf8');
  expect(page).toMatch(/hold\('&lt;b&gt;Zoë'\).*■ 'welcome, &lt;b&gt;Zoë'.*guest\(\).*■ '&lt;b&gt;Zoë'/);
  expect(page).not.toContain('<b>Zoë');
  const failing = () => Promise.reject(new Error('<wrong>'));
  expect((await failureOf(failing, { html })).message).toContain(`Report: ${html}`);
  expect(readFileSync(html, 'utf8')).toContain('Error: &lt;wrong&gt;');
  expect((await failureOf(failing, { html: folder })).message).toMatch(/<wrong>.*could not be written/s);
});

it('a failure lists the consistency of a read, and each subscription with its events', async () => {
  const run = simulate({ stateMachine: room, seed: 1, runs: 1 }, async (cluster) => {
    const calls = room.bind(cluster.client());
    const left = calls.left.subscribe({ after: 0 });
    await calls.hold('Ada');
    await calls.guest(undefined, { consistency: 'local' });
    await left.next();
    void left.next();
    throw new Error('a slip');
  });
  const { message } = await run.catch((error) => error);
  expect(message.match(/(?<=client 1: ).*/g)).toEqual([
    "subscribe('left', { after: 0 }) -> a subscription",
    "hold('Ada') -> 'welcome, Ada'",
    "guest() with { consistency: 'local' } -> 'Ada'",
    "the next event of 'left' -> 'Ada'",
    "the next event of 'left' -> did not return",
  ]);
});

it('a script that waits for a value that never comes fails, and lists its watch', async () => {
  const run = simulate({ stateMachine: room, seed: 1, runs: 1 }, async (cluster) => {
    const calls = room.bind(cluster.client());
    for await (const guest of calls.guest.watch()) if (guest === 'Bob') return;
  });
  const { message } = await run.catch((error) => error);
  expect(message).toContain('still waits for a new value of guest()');
  expect(message.match(/(?<=client 1: ).*/g)).toEqual([
    'watch(guest()) -> a watch',
    "the next value of guest() -> ''",
    'the next value of guest() -> did not return',
  ]);
});
