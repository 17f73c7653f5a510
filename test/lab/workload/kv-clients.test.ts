import { describe, expect, test } from 'vitest';
import { checkLinearizable } from '../../../lab/checkers/history/linearizability.ts';
import { NotLeader, OutcomeUnknown, Overloaded } from '../../../src/common/errors.ts';
import type { Answer } from './one-register.ts';
import { OneRegister } from './one-register.ts';

/**
 * Rounds to microseconds, because subtracting times leaves a floating-point error of less than a nanosecond.
 */
const inMicroseconds = (ms: number): number => Math.round(ms * 1000) / 1000;
const notLeader = (id: string): NotLeader => new NotLeader({ id, address: id });

describe('the load that the clients generate', () => {
  test('has about the requested rate, and is spread over clients, keys and operation kinds', async () => {
    const world = new OneRegister(() => ({ afterMs: 5 }));
    world.clients.start();
    await world.run(20_000);
    const { operations } = world.clients.history;
    expect(operations.length).toBeGreaterThan(1850);
    expect(operations.length).toBeLessThan(2150);
    const share = (of: (operation: (typeof operations)[number]) => unknown): Map<unknown, number> => {
      const counts = new Map<unknown, number>();
      for (const one of operations) counts.set(of(one), (counts.get(of(one)) ?? 0) + 1);
      return counts;
    };
    expect([...share(({ client }) => client).keys()].sort()).toEqual([0, 1, 2, 3]);
    expect([...share(({ client }) => client).values()].every((count) => count > 400)).toBe(true);
    expect([...share(({ call }) => call.key).keys()].sort()).toEqual(['k1', 'k2', 'k3']);
    const kinds = share(({ call }) => call.kind);
    expect(kinds.get('read')).toBeGreaterThan(800);
    expect(kinds.get('write')).toBeGreaterThan(450);
    expect(kinds.get('cas')).toBeGreaterThan(300);
  });

  test('is not reduced by slow responses, although each client has only one operation in flight', async () => {
    const world = new OneRegister(() => ({ afterMs: 15 }));
    world.clients.start();
    await world.run(10_000);
    expect(world.clients.history.operations.length).toBeGreaterThan(900);
    const running = new Map<number, number>();
    for (const { client, calledAtMs, outcome } of world.clients.history.operations) {
      expect(calledAtMs).toBeGreaterThanOrEqual(running.get(client) ?? 0);
      running.set(client, outcome?.atMs ?? Number.POSITIVE_INFINITY);
    }
  });

  test('does not catch up in a burst after a period without responses', async () => {
    const world = new OneRegister(({ atMs }) => (atMs < 5000 ? 'no-response' : { afterMs: 1 }));
    world.clients.start();
    await world.run(5000);
    const before = world.clients.history.operations.length;
    await world.run(2000);
    expect(world.clients.history.operations.length - before).toBeLessThan(230);
  });

  test('writes no value twice, and more than half of its compare-and-sets succeed', async () => {
    const world = new OneRegister(() => ({ afterMs: 3 }), { spec: { mix: { read: 1, write: 1, cas: 8 } } });
    world.clients.start();
    await world.run(10_000);
    const { operations } = world.clients.history;
    const values = operations.flatMap(({ call }) => (call.kind === 'read' ? [] : [call.value]));
    expect(new Set(values).size).toBe(values.length);
    const cas = operations.flatMap(({ outcome }) =>
      outcome?.kind === 'ok' && outcome.result.kind === 'cas' ? [outcome.result.swapped] : [],
    );
    expect(cas.filter((swapped) => swapped).length * 2).toBeGreaterThan(cas.length);
    expect(cas).toContain(false);
  });

  test('gives equal histories for equal seeds, and different ones for different seeds', async () => {
    const played = async (seed: number): Promise<string> => {
      const world = new OneRegister(
        (_attempt, number) => (number % 7 === 0 ? 'no-response' : { afterMs: 4 }),
        {
          seed,
        },
      );
      world.clients.start();
      await world.run(5000);
      return JSON.stringify(world.clients.history.operations);
    };
    const firstOperation = await played(3);
    expect(await played(3)).toBe(firstOperation);
    expect(await played(4)).not.toBe(firstOperation);
  });
});

describe('an overload', () => {
  const overload = { atMs: 1000, forMs: 500, operationsPerSecond: 1000 };
  const spec = { clients: 1, operationsPerSecond: 10, mix: { read: 0, write: 1, cas: 0 }, overload };
  const played = async (answer: (number: number) => Answer) => {
    const world = new OneRegister((_attempt, number) => answer(number), { spec });
    world.clients.start();
    await world.run(3000);
    const stopped = world.clients.stop();
    await world.run(2000);
    await stopped;
    const oneShots = world.clients.history.operations.filter(({ client }) => client >= spec.clients);
    return { oneShots, attempts: world.attempts };
  };

  test('keeps its rate even without responses, and uses a new client for each operation', async () => {
    const { oneShots } = await played(() => 'no-response');
    expect(oneShots.length).toBeGreaterThan(450);
    expect(oneShots.length).toBeLessThan(550);
    expect(new Set(oneShots.map(({ client }) => client)).size).toBe(oneShots.length);
    expect(oneShots[0]?.calledAtMs).toBeGreaterThanOrEqual(1000);
    expect(oneShots.at(-1)?.calledAtMs).toBeLessThan(1500);
    expect(oneShots.every(({ outcome }) => outcome?.kind === 'unknown')).toBe(true);
  });

  test('records an operation that is refused as overloaded as failed, and does not retry it', async () => {
    const { oneShots, attempts } = await played(() => ({
      afterMs: 2,
      error: new Overloaded('uncommitted-bytes', 'full'),
    }));
    expect(oneShots.length).toBeGreaterThan(450);
    expect(
      oneShots.every(({ outcome }) => outcome?.kind === 'failed' && outcome.error === 'Overloaded'),
    ).toBe(true);
    const calls = new Set(oneShots.map(({ call }) => call));
    expect(attempts.filter(({ call }) => calls.has(call))).toHaveLength(oneShots.length);
  });

  test('lists its own operations separately from the reads that cross-check other replicas', async () => {
    const all = { ...spec, readsAt: 'all' as const };
    const refused = { afterMs: 2, error: new Overloaded('uncommitted-bytes', 'full') };
    const world = new OneRegister(({ atMs }) => (atMs >= 1000 && atMs < 1500 ? refused : { afterMs: 2 }), {
      spec: all,
    });
    world.clients.start();
    await world.run(3000);
    const { overloadOperations, history } = world.clients;
    expect(overloadOperations.length).toBeGreaterThan(450);
    expect(overloadOperations.every(({ outcome }) => outcome?.kind === 'failed')).toBe(true);
    expect(history.operations.some(({ call }) => call.kind === 'read')).toBe(true);
  });

  test('has its operations acknowledged like any others, and writes no value twice', async () => {
    const { oneShots } = await played(() => ({ afterMs: 2 }));
    expect(oneShots.length).toBeGreaterThan(450);
    expect(oneShots.every(({ outcome }) => outcome?.kind === 'ok')).toBe(true);
    const values = oneShots.map(({ call }) => (call.kind === 'write' ? call.value : 0));
    expect(new Set(values).size).toBe(values.length);
  });
});

describe('one client', () => {
  const alone = { clients: 1, operationsPerSecond: 10 };
  const writes = { ...alone, mix: { read: 0, write: 1, cas: 0 } };
  const reads = { ...alone, mix: { read: 1, write: 0, cas: 0 } };

  interface FirstOperation {
    /** The outcome of the first operation. `afterMs` is how long it took. */
    readonly outcome: string;
    readonly afterMs: number;
    /** The replica and time of each attempt, relative to the call. */
    readonly tried: readonly {
      readonly replica: string;
      readonly atMs: number;
      readonly timeoutMs: number;
    }[];
  }

  async function firstOperation(
    spec: typeof writes,
    answer: (number: number) => Answer,
  ): Promise<FirstOperation> {
    const world = new OneRegister((_attempt, number) => answer(number), { spec });
    world.clients.start();
    await world.run(150);
    const stopped = world.clients.stop();
    await world.run(2000);
    await stopped;
    const [operation] = world.clients.history.operations;
    if (!operation?.outcome) throw new Error('the first operation has not ended');
    const { call, calledAtMs, outcome } = operation;
    return {
      outcome: outcome.kind === 'ok' ? 'ok' : `${outcome.kind}: ${outcome.error}`,
      afterMs: inMicroseconds(outcome.atMs - calledAtMs),
      tried: world.attempts
        .filter((attempt) => attempt.call === call)
        .map(({ replica, atMs, timeoutMs }) => ({
          replica,
          atMs: inMicroseconds(atMs - calledAtMs),
          timeoutMs: inMicroseconds(timeoutMs),
        })),
    };
  }

  const attemptTimes = (operationResult: FirstOperation): number[] =>
    operationResult.tried.map(({ atMs }) => atMs);

  test('follows a leader hint immediately, as part of the same operation', async () => {
    const operationResult = await firstOperation(writes, (number) =>
      number <= 2 ? { afterMs: 5, error: notLeader(number === 1 ? 'n3' : 'n1') } : { afterMs: 5 },
    );
    // The first replica is random, so the first hint may name it. At least the second hint is followed.
    expect(operationResult.outcome).toBe('ok');
    expect(operationResult.tried.at(-1)?.replica).toBe('n1');
    expect(attemptTimes(operationResult).at(-1)).toBeLessThan(40);
    expect(operationResult.tried.at(-1)?.timeoutMs).toBe(1000 - (attemptTimes(operationResult).at(-1) ?? 0));
  });

  test('with `writesAt: each`, writes at each replica in turn and asks it to forward the command', async () => {
    const world = new OneRegister(() => ({ afterMs: 1 }), {
      spec: { clients: 1, writesAt: 'each', mix: { read: 0, write: 1, cas: 1 } },
    });
    world.clients.start();
    await world.run(1_000);
    const { attempts } = world;
    expect(attempts.length).toBeGreaterThan(50);
    for (const [at, { replica, forward }] of attempts.slice(1).entries()) {
      expect(Number(replica.slice(1)) % 3).toBe((Number(attempts[at]?.replica.slice(1)) + 1) % 3);
      expect(forward).toBe(true);
    }
  });

  test('with `readsAt: all`, reads at all other replicas as soon as a different replica acknowledges a write', async () => {
    const leaderAt = (atMs: number): string => (atMs < 1_000 ? 'n1' : 'n3');
    const world = new OneRegister(
      ({ replica, atMs, call }) =>
        call.kind === 'read' || replica === leaderAt(atMs)
          ? { afterMs: 1 }
          : { afterMs: 1, error: notLeader(leaderAt(atMs)) },
      { spec: { ...writes, readsAt: 'all' } },
    );
    world.clients.start();
    await world.run(2_000);
    const { attempts } = world;
    const reads = attempts.filter(({ call }) => call.kind === 'read');
    expect(reads.map(({ replica }) => replica)).toEqual(['n2', 'n3', 'n1', 'n2']);
    for (const read of reads) {
      const written = attempts.findLast(({ call, atMs }) => call.kind !== 'read' && atMs < read.atMs);
      expect([written?.replica, written?.call.key]).toEqual([leaderAt(read.atMs), read.call.key]);
      expect(read.atMs - (written?.atMs ?? 0)).toBeCloseTo(1);
    }
  });

  test.each([
    { readsAt: 'each' as const, writesAt: 'each' as const },
    { readsAt: 'each' as const },
    { writesAt: 'each' as const },
    {},
  ])('tries every replica in turn without skipping any when none responds: %j', async (placement) => {
    const world = new OneRegister(() => 'no-response', { spec: { clients: 1, ...placement } });
    world.clients.start();
    await world.run(12_000);
    const asked = world.attempts.map(({ replica }) => Number(replica.slice(1)) % 3);
    expect(asked.length).toBeGreaterThan(9);
    for (const [at, replica] of asked.slice(1).entries()) expect(replica).toBe(((asked[at] ?? 0) + 1) % 3);
  });

  test('tries the next replica after a delay when there is no leader hint', async () => {
    const operationResult = await firstOperation(writes, (number) =>
      number <= 3
        ? {
            afterMs: 5,
            error: number === 2 ? new Overloaded('pending-requests', 'full') : new NotLeader(null),
          }
        : { afterMs: 5 },
    );
    expect(operationResult.outcome).toBe('ok');
    expect(attemptTimes(operationResult)).toEqual([0, 25, 50, 75]);
    expect(new Set(operationResult.tried.slice(0, 3).map(({ replica }) => replica)).size).toBe(3);
  });

  test('does not busy-loop when a replica names itself as the leader', async () => {
    const world = new OneRegister(({ replica }) => ({ afterMs: 0, error: notLeader(replica) }), {
      spec: writes,
    });
    world.clients.start();
    await world.run(1000);
    expect(world.attempts.length).toBeLessThan(60);
  });

  test('does not busy-loop when two replicas name each other as the leader', async () => {
    const world = new OneRegister(
      ({ replica }) => ({ afterMs: 0, error: notLeader(replica === 'n1' ? 'n2' : 'n1') }),
      { spec: writes },
    );
    world.clients.start();
    await world.run(1000);
    expect(world.attempts.length).toBeLessThan(1100);
  });

  test('stays with the replica that worked', async () => {
    const world = new OneRegister(
      ({ replica }) => (replica === 'n2' ? { afterMs: 1 } : { afterMs: 1, error: new NotLeader(null) }),
      { spec: writes },
    );
    world.clients.start();
    await world.run(3000);
    const firstAtLeader = world.attempts.findIndex(({ replica }) => replica === 'n2');
    expect(world.attempts.slice(firstAtLeader).length).toBeGreaterThan(20);
    expect(world.attempts.slice(firstAtLeader).every(({ replica }) => replica === 'n2')).toBe(true);
  });

  test('records a write as failed if it is refused until the timeout', async () => {
    const operationResult = await firstOperation(writes, () => ({ afterMs: 5, error: new NotLeader(null) }));
    expect(operationResult.outcome).toBe('failed: timed out after NotLeader');
    expect(operationResult.afterMs).toBe(1000);
  });

  test('records a write that gets no response as unknown, and does not retry it', async () => {
    const operationResult = await firstOperation(writes, () => 'no-response');
    expect(operationResult).toMatchObject({ outcome: 'unknown: timed out', afterMs: 1000 });
    expect(operationResult.tried).toHaveLength(1);
  });

  test('ends a write immediately on OutcomeUnknown, and does not retry it', async () => {
    const operationResult = await firstOperation(writes, () => ({
      afterMs: 5,
      error: new OutcomeUnknown('lost contact'),
    }));
    expect(operationResult).toMatchObject({ outcome: 'unknown: OutcomeUnknown', afterMs: 5 });
    expect(operationResult.tried).toHaveLength(1);
  });

  test('records a write as unknown after an unrecognized error', async () => {
    const operationResult = await firstOperation(writes, () => ({
      afterMs: 5,
      error: new Error('connection reset'),
    }));
    expect(operationResult).toMatchObject({ outcome: 'unknown: Error', afterMs: 5 });
  });

  test('retries a read even after OutcomeUnknown, because reads have no effect', async () => {
    const operationResult = await firstOperation(reads, (number) =>
      number === 1 ? { afterMs: 5, error: new OutcomeUnknown('lost contact') } : { afterMs: 5 },
    );
    expect(operationResult).toMatchObject({ outcome: 'ok', afterMs: 30 });
  });

  test('records a read that gets no response as failed', async () => {
    expect(await firstOperation(reads, () => 'no-response')).toMatchObject({
      outcome: 'failed: timed out',
      afterMs: 1000,
    });
  });

  test('ignores a response that arrives after the timeout', async () => {
    expect(await firstOperation(writes, () => ({ afterMs: 1200 }))).toMatchObject({
      outcome: 'unknown: timed out',
      afterMs: 1000,
    });
  });
});

describe('stopping the clients', () => {
  test('starts no new operations, and resolves once those in flight have ended', async () => {
    const world = new OneRegister(() => ({ afterMs: 300 }));
    world.clients.start();
    await world.run(1000);
    const before = world.clients.history.operations.length;
    expect(world.clients.running).toBeGreaterThan(0);
    let stopped = false;
    void world.clients.stop().then(() => {
      stopped = true;
    });
    await world.run(100);
    expect(stopped).toBe(false);
    await world.run(250);
    expect(stopped).toBe(true);
    expect(world.clients.running).toBe(0);
    await world.run(5000);
    expect(world.clients.history.operations.length).toBe(before);
    expect(world.clients.history.counts().running).toBe(0);
  });

  test('ends operations that get no response at their timeout', async () => {
    const world = new OneRegister(() => 'no-response');
    world.clients.start();
    await world.run(500);
    const stopped = world.clients.stop();
    await world.run(1000);
    await stopped;
    expect(world.clients.history.counts().running).toBe(0);
  });

  test('resolves immediately if the clients were never started, and prevents starting them', async () => {
    const world = new OneRegister(() => 'no-response');
    await world.clients.stop();
    expect(() => world.clients.start()).toThrow('already started');
  });
});

test('the history of clients of a single unreplicated map is linearizable, whatever happens to their attempts', async () => {
  const world = new OneRegister((_attempt, number): Answer => {
    switch (number % 11) {
      case 3:
        return { afterMs: 700, error: new OutcomeUnknown('lost'), applied: true };
      case 5:
        return 'no-response';
      case 7:
        return { afterMs: 4, error: new NotLeader(null) };
      case 9:
        return { afterMs: 1500 };
      default:
        return { afterMs: 3 + ((number * 7) % 40) };
    }
  });
  world.clients.start();
  await world.run(60_000);
  const { history } = world.clients;
  expect(history.counts().unknown).toBeGreaterThan(50);
  expect(history.counts().acknowledged).toBeGreaterThan(500);
  expect(checkLinearizable(history.operations)).toBe(null);
});

test.each([
  [{ clients: 0 }, /clients must be an integer of at least 1, not 0/],
  [{ keys: 1.5 }, /keys must be an integer/],
  [{ mix: { read: 0, write: 0, cas: 0 } }, /the sum of the mix/],
  [{ operationsPerSecond: 0 }, /operationsPerSecond must be greater than 0/],
  [{ timeoutMs: Number.NaN }, /timeoutMs must be greater than 0, not NaN/],
])('an invalid workload is refused: %o', (wrong, message) => {
  expect(() => new OneRegister(() => 'no-response', { spec: wrong })).toThrow(message);
});
