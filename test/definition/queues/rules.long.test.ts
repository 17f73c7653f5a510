import { describe, expect, it } from 'vitest';
import { CommandRefused, OutcomeUnknown } from '../../../src/index.ts';
import { deploy } from '../cluster.ts';
import { restartWithHeaps } from '../writes/small-heaps.ts';
import { aborted, office, play, refusal } from './office.ts';

const ID = { id: 'a' };
const HOUR_MS = 3_600_000;

/** Starts a worker whose attempts last until the test ends them. */
function gated(work, target, options = {}) {
  const attempts = [];
  const handler = (task) =>
    new Promise((succeed, fail) => void attempts.push({ task, signal: task.signal, succeed, fail }));
  const payloads = () => attempts.map(({ task }) => task.payload);
  return { attempts, payloads, ...work(target, handler, { timeoutMs: 60_000, ...options }) };
}

describe('after `add`, an attempt begins with that id and that payload', () => {
  it('a waiting task takes the payload, and keeps its place, date and attempts', () =>
    play(office(), async ({ api }) => {
      await api.add([1, { id: 'a', when: HOUR_MS }]);
      await api.change(['a', { attempts: 3 }]);
      const [before] = await api.tasks();
      await api.add([2, ID]);
      expect(await api.tasks()).toEqual([{ ...before, payload: 2 }]);
      await api.add([3, { id: 'a', group: 'other' }]);
      const [moved] = await api.tasks();
      expect(moved).toMatchObject({ payload: 3, group: 'other', attempts: 0, dueAt: moved.addedAt });
    }));

  it.each([
    ['succeeds', ({ succeed }) => succeed()],
    ['fails', ({ fail }) => fail(new Error('no'))],
    ['deletes itself', (_, own) => own.finish()],
    ['gives up', (_, own) => own.change(['a', { state: 'dead' }])],
    [
      'adds its former payload again',
      (_, own) =>
        own.steps([
          ['delete', 'a'],
          ['add', 1, ID],
        ]),
    ],
  ])('the latest `add` follows a running task that %s', (_, end) => {
    const definition = office();
    return play(definition, async ({ cluster, api, client, work }) => {
      const { attempts, payloads } = gated(work, await client(), { concurrency: 2 });
      for (const payload of [1, 2, 3]) {
        await api.add([payload, ID]);
        await cluster.sleep(200);
      }
      expect(payloads()).toEqual([1]);
      await end(attempts[0], definition.bind(attempts[0].task));
      await cluster.sleep(2000);
      expect([payloads(), attempts[0].signal.aborted]).toEqual([[1, 3], false]);
    });
  });

  it('a deletion from outside cancels both, and a later `add` from outside wins', () =>
    play(office(), async ({ cluster, api, client, work }) => {
      const { attempts, payloads } = gated(work, await client(), { concurrency: 2 });
      for (const id of ['a', 'b']) await api.add([id, { id }]);
      await cluster.sleep(200);
      for (const id of ['a', 'b']) await api.add(['dropped', { id }]);
      await api.cancel('a');
      const [stopped] = await api.tasks();
      await api.steps([
        ['put', { ...stopped, state: 'waiting' }],
        ['add', 'latest', { id: 'b' }],
      ]);
      for (const { succeed } of attempts) succeed();
      await cluster.sleep(2000);
      expect(payloads()).toEqual(['a', 'b', 'latest']);
    }));

  it('a task that calls the command that adds it runs once', () => {
    const definition = office();
    return play(definition, async ({ api, client, work, drained }) => {
      const seen = [];
      work(await client(), (task) => seen.push(task.payload) && definition.bind(task).add([2, ID]));
      await api.add([1, ID]);
      await drained();
      expect(seen).toEqual([1]);
    });
  });

  it('a late success does not delete the new payload', () =>
    play(office({ retryMs: 20_000 }), async ({ cluster, api, client, work }) => {
      const target = await client();
      const [ended, seen] = [Promise.withResolvers(), []];
      work(target, ({ payload }) => seen.push(payload) && ended.promise);
      await api.add([1, ID]);
      await cluster.sleep(200);
      target.isCut = true;
      await cluster.sleep(12_000);
      await api.add([2, ID]);
      target.isCut = false;
      ended.resolve();
      await cluster.sleep(30_000);
      expect([seen, await api.tasks()]).toEqual([[1, 2], []]);
    }));
});

describe('a claim lasts until its worker reports or its lease ends', () => {
  it.each([
    ['deleted', [['delete', 'a']]],
    ['cleared', [['clear']]],
  ])('a task that is %s aborts, and keeps its id and its place meanwhile', (_, steps) => {
    const definition = office({ groupConcurrency: 1 });
    return play(definition, async ({ cluster, api, client, work }) => {
      const { attempts, payloads } = gated(work, await client(), { concurrency: 5 });
      await api.add([1, { id: 'a', group: 'g' }]);
      await cluster.sleep(200);
      await api.steps([
        ...steps,
        ['add', 'same id', ID],
        ['add', 'same group', { group: 'g' }],
        ['add', 'other'],
      ]);
      await expect(definition.bind(attempts[0].task).finish()).rejects.toMatchObject(refusal('task-lost'));
      await cluster.sleep(5000);
      expect([payloads(), attempts[0].signal.reason.details]).toEqual([
        [1, 'other'],
        { reason: 'task-lost' },
      ]);
      attempts[0].succeed();
      await cluster.sleep(200);
      expect(payloads().slice(2).sort()).toEqual(['same group', 'same id']);
    });
  });

  it.each(['outside', 'the task'])(
    'a success does not delete a row that %s has deleted and put back',
    (caller) => {
      const definition = office();
      return play(definition, async ({ cluster, api, client, work }) => {
        const [ended, seen] = [Promise.withResolvers(), []];
        work(await client(), (task) => seen.push(task) && ended.promise);
        await api.add([1, ID]);
        await cluster.sleep(200);
        const [row] = await api.tasks();
        await (caller === 'outside' ? api : definition.bind(seen[0])).steps([
          ['delete', 'a'],
          ['put', { ...row, state: 'waiting', payload: 2 }],
        ]);
        ended.resolve();
        await cluster.sleep(2000);
        expect(seen.map(({ payload }) => payload)).toEqual([1, 2]);
      });
    },
  );

  it.each(['is lost', 'has lost the answer with the claim'])(
    'the id is free again if the worker %s',
    (fault) =>
      play(office(), async ({ cluster, api, client, work }) => {
        const target = await client();
        target.losesAnswer = ([, name]) => fault !== 'is lost' && name === 'mail/';
        const first = gated(work, target);
        await api.add([1, ID]);
        await cluster.sleep(200);
        await api.steps([
          ['delete', 'a'],
          ['add', 2, ID],
        ]);
        target.losesAnswer = () => false;
        target.isCut = fault === 'is lost';
        const second = gated(work, await client());
        await cluster.sleep(fault === 'is lost' ? 12_000 : 5000);
        expect([...first.payloads(), ...second.payloads()]).toEqual(fault === 'is lost' ? [1, 2] : [2]);
        target.isCut = false;
      }),
  );
});

describe('an attempt counts only if its task may be to blame', () => {
  it.each([1, 20])('an outage costs none of %i attempts, even if another has begun since', (attemptsMax) =>
    play(office({ attemptsMax }), async ({ cluster, api, client, work }) => {
      const target = await client();
      const first = gated(work, target);
      await api.add([1, ID]);
      await cluster.sleep(200);
      const second = gated(work, await client());
      target.isCut = true;
      await cluster.sleep(15_000);
      expect(await api.tasks()).toMatchObject([attemptsMax === 1 ? { state: 'dead' } : { attempts: 2 }]);
      first.attempts[0].fail(first.attempts[0].signal.reason);
      target.isCut = false;
      await cluster.sleep(5000);
      const [task] = await api.tasks();
      expect([task.state, task.attempts, task.losses]).toEqual(['running', 1, undefined]);
      expect([...first.payloads(), ...second.payloads()]).toEqual([1, 1]);
    }),
  );

  it.each([
    ['a call to the cluster', true, 'running'],
    ['a call to the cluster', false, 'dead'],
    ['its provider', true, 'dead'],
  ])('a task that fails in %s, with a short outage (%s), ends up %s', (what, hasOutage, state) =>
    play(office({ attemptsMax: 1 }), async ({ cluster, api, client, work }) => {
      const target = await client();
      const { attempts } = gated(work, target);
      await api.add([1, ID]);
      await cluster.sleep(200);
      target.isCut = hasOutage;
      attempts[0].fail(what === 'its provider' ? new Error('no') : new OutcomeUnknown('timed out'));
      await cluster.sleep(1000);
      target.isCut = false;
      await cluster.sleep(3000);
      expect(await api.tasks()).toMatchObject([{ state, attempts: 1 }]);
    }),
  );

  it.each([
    [1, 9000],
    [1, 15_000],
    [20, 15_000],
  ])(
    'a claim whose answer never arrives costs none of %i attempts, in an outage of %i ms',
    (attemptsMax, outageMs) =>
      play(office({ attemptsMax }), async ({ cluster, api, client, work }) => {
        const target = await client();
        const { attempts } = gated(work, target, { concurrency: 4 });
        await cluster.sleep(200);
        target.losesAnswer = ([, name]) => {
          target.isCut = name === 'mail/';
          return target.isCut;
        };
        await api.addMany([3]);
        await cluster.sleep(200);
        // These payloads fill the entry that hands them back, so the worker must repeat its report.
        await api.steps(
          (await api.tasks()).map((task) => ['put', { ...task, payload: 'x'.repeat(200_000) }]),
        );
        await cluster.sleep(outageMs);
        Object.assign(target, { isCut: false, losesAnswer: () => false });
        await cluster.sleep(8000);
        expect(attempts.map(({ task }) => task.attempt)).toEqual([1, 1, 1]);
      }),
  );

  it.each([
    ['the cluster', true, 'running'],
    ['the cluster', false, 'dead'],
    ['its provider', true, 'dead'],
  ])(
    'a task that times out while it waits for %s, with an outage (%s), ends up %s',
    (what, hasOutage, state) => {
      const definition = office({ attemptsMax: 1 });
      return play(definition, async ({ cluster, api, client, work }) => {
        const target = await client();
        const { propose } = target;
        const never = new Promise(() => {});
        target.propose = (call, options) => (call[1] === 'finish' ? never : propose(call, options));
        const run = async (task) => {
          await definition.bind(task).note('begun');
          await (what === 'the cluster' ? definition.bind(task).finish() : never);
        };
        work(target, run, { timeoutMs: 4000 });
        await api.add([1, ID]);
        await cluster.sleep(200);
        target.isCut = hasOutage;
        await cluster.sleep(4000);
        target.isCut = false;
        await cluster.sleep(2000);
        expect(await api.tasks()).toMatchObject([{ state, attempts: 1 }]);
      });
    },
  );

  it('a task that has blocked its worker for the whole lease loses its attempt', () =>
    play(office({ attemptsMax: 1 }), async ({ cluster, api, client, work }) => {
      const target = await client();
      work(target, ({ signal }) => {
        target.blockedMs += 20_000;
        signal.throwIfAborted();
      });
      await api.add([1, ID]);
      await cluster.sleep(15_000);
      expect(await api.tasks()).toMatchObject([{ state: 'dead', error: 'its worker was lost' }]);
    }));
});

describe('a worker that closes', () => {
  it.each([
    [4000, 0],
    [6000, 1],
  ])('claims no more, and lets a task of %i ms end or hands it back', (durationMs, handedBack) =>
    play(office(), async ({ cluster, api, client, work }) => {
      const run = ({ signal }) => Promise.race([cluster.sleep(durationMs), aborted(signal)]);
      const { close } = work(await client(), run, { concurrency: 2 });
      await api.add([1]);
      await cluster.sleep(200);
      const closed = close();
      await api.add([2]);
      await closed;
      const left = (await api.tasks()).map(({ payload, attempts }) => [payload, attempts]);
      expect(left).toEqual(
        handedBack === 1
          ? [
              [1, 0],
              [2, 0],
            ]
          : [[2, 0]],
      );
    }),
  );

  it('has no grace after the end of the lease under which it works', () => {
    const definition = office();
    return play(definition, async ({ cluster, api, client, work }) => {
      const lease = await definition.lease(await client());
      const { attempts } = gated(work, lease);
      await api.add([1]);
      await cluster.sleep(200);
      await lease.revoke();
      expect(attempts[0].signal.aborted).toBe(true);
    });
  });
});

describe('dates', () => {
  it('a task that postpones itself by an hour waits for that hour, and keeps its attempts', () => {
    const definition = office();
    return play(definition, async ({ cluster, api, client, work }) => {
      const { attempts } = gated(work, await client(), { ttlMs: HOUR_MS });
      await api.add([1, ID]);
      await cluster.sleep(200);
      const dueAt = Math.floor(cluster.clientPlatform.clock.wall()) + 400_000;
      await definition.bind(attempts[0].task).change(['a', { state: 'waiting', dueAt }]);
      attempts[0].succeed();
      await cluster.sleep(399_000);
      expect(attempts).toHaveLength(1);
      await cluster.sleep(2000);
      expect(attempts[1].task.attempt).toBe(2);
    });
  });

  it.each([
    ['its worker hands it back', ({ close }) => close()],
    ['a `put` stops it', (_, api) => api.change(['a', { state: 'waiting' }])],
  ])("a task's wait begins again once %s", (_, end) =>
    play(office(), async ({ cluster, api, client, work }) => {
      const worker = work(await client(), ({ signal }) => aborted(signal).finally(() => cluster.sleep(500)), {
        graceMs: 0,
      });
      await api.add([1, ID]);
      await cluster.sleep(30_000);
      await end(worker, api);
      await cluster.sleep(50);
      expect(cluster.leader.status().definition.queues).toMatchObject([
        { waiting: 1, oldestDueMs: expect.toSatisfy((ms) => ms < 1000) },
      ]);
    }),
  );
});

describe('in a shortage of memory', () => {
  /** Adds tasks until the members are short of memory, and returns their number. */
  async function fill(cluster, api, given, count = 200) {
    for (let added = 0; ; added += count) {
      const isFull = await api
        .steps(Array.from({ length: count }, (_, at) => ['add', ...given(added + at)]))
        .then(
          () => false,
          (error) => error.reason === 'short-of-memory' || Promise.reject(error),
        );
      if (isFull) return added;
      await cluster.sleep(600);
    }
  }

  it.each([
    ['without groups', () => undefined],
    ['with a group each', (at) => `tenant ${at}`],
  ])('the failures of tasks %s do not enlarge the state', (_, groupOf) => {
    const definition = office({ retryMs: 300_000 });
    return play(definition, async ({ cluster, api, client, work }) => {
      await restartWithHeaps(cluster, definition);
      const tasks = await fill(cluster, api, (at) => ['x'.repeat(2000), { group: groupOf(at) }]);
      const before = cluster.leader.status().memory.usedBytes;
      let failed = 0;
      const { close } = work(await client(), () => ++failed && Promise.reject(new Error('送'.repeat(200))), {
        concurrency: 256,
      });
      while (failed < tasks) await cluster.sleep(500);
      await close();
      // The floor of the tokens is the only new row.
      expect(cluster.leader.status().memory.usedBytes).toBeLessThan(before + 200);
    });
  });

  it('the deferred calls of `taskEnded` stop the claims before they double the state', () => {
    const taskEnded = (db) => {
      if (db.isBroken.get()) throw new Error('not now');
    };
    const definition = office({ attemptsMax: 1 }, { taskEnded });
    return play(definition, async ({ cluster, api, client, work }) => {
      await restartWithHeaps(cluster, definition);
      await api.breaks(true);
      const tasks = await fill(cluster, api, () => ['x'.repeat(100_000)], 5);
      let failed = 0;
      work(await client(), () => ++failed && Promise.reject(new Error('no')));
      await cluster.sleep(5000);
      const { usedBytes, capacityBytes } = cluster.leader.status().memory;
      expect([failed < tasks, usedBytes / capacityBytes < 1.6]).toEqual([true, true]);
      await api.breaks(false);
      await cluster.sleep(20_000);
      expect(failed).toBe(tasks);
    });
  });
});

describe('taskEnded', () => {
  const recording = (settings, options) =>
    office(settings, {
      ...options,
      taskEnded(db, { queue, task, outcome }) {
        db.sent.put({ id: db.sent.size, line: `${queue} ${task.payload} ${outcome}` });
        if (db.isBroken.get() && task.payload === 'poison') throw new CommandRefused('not now');
      },
    });
  const linesOf = async (api) => (await api.sent()).flatMap(({ line }) => line ?? []);

  it('runs for a success and for every death, and for no deletion', () => {
    const definition = recording({ attemptsMax: 1 });
    return play(definition, async ({ cluster, api, client, work, drained }) => {
      for (const id of ['good', 'bad', 'finishes', 'stopped', 'cancelled']) await api.add([id, { id }]);
      await api.change(['stopped', { state: 'dead' }]);
      await api.cancel('cancelled');
      work(await client(), async (task) => {
        if (task.id === 'bad') throw new Error('no');
        if (task.id === 'finishes') await definition.bind(task).finish();
      });
      await drained();
      expect(await linesOf(api)).toEqual(['mail stopped dead', 'mail good succeeded', 'mail bad dead']);
      const changes = cluster.leader.metrics().raft_definition_task_changes_total;
      expect(Object.fromEntries(changes.map(({ labels, value }) => [labels.state, value]))).toEqual({
        waiting: 5,
        running: 3,
        dead: 2,
        succeeded: 2,
        deleted: 1,
      });
    });
  });

  it('follows the activation for a death in a migration', () =>
    play(recording(), async ({ cluster, api }) => {
      await api.add(['old', ID]);
      const migrate = (db) => void db.mail.put({ ...db.mail.get('a'), state: 'dead' });
      await deploy(cluster, recording({}, { versions: { 2: { migrate } } }));
      await cluster.leader.activateVersion(2);
      await cluster.sleep(1000);
      expect(await linesOf(api)).toEqual(['mail old dead']);
    }));

  it('is reported and retried if it fails, while the other tasks go on', () =>
    play(recording(), async ({ cluster, api, client, work, drained }) => {
      await api.breaks(true);
      for (const payload of ['poison', 'good']) await api.add([payload]);
      work(await client(), () => {}, { concurrency: 2 });
      await drained();
      await cluster.sleep(500);
      expect(await linesOf(api)).toEqual(['mail good succeeded']);
      expect(JSON.stringify(cluster.leader.status().definition.failingTimers)).toContain(
        'taskEnded refused: not now',
      );
      await api.breaks(false);
      await cluster.sleep(10_000);
      expect(await linesOf(api)).toEqual(['mail good succeeded', 'mail poison succeeded']);
      expect(cluster.leader.status().definition.failingTimers).toBeUndefined();
    }));
});
