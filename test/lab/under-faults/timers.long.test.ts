import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { underFaults } from '../../../lab/index.ts';
import { withRelease } from '../../../lab/user-tests/search/replay-release.ts';
import { CommandRefused, hooks, type StateMachineHooks, type TimedMeta } from '../../../src/index.ts';
import { textOf } from '../../support/chunks.ts';

class Seats {
  taken: Record<string, number> = {};
  expired: string[] = [];
  readonly [hooks]: StateMachineHooks = {
    events: { seats: { historyEvents: 2 } },
    timers: { fire: ({ name }, meta) => this.expire(name, meta) },
  };

  apply(seat: string, { time, timers, emit }: TimedMeta): number[] {
    timers.set(seat, 150);
    if (seat in this.taken) throw new CommandRefused('taken');
    this.taken[seat] = time;
    return [time, emit('seats', seat)];
  }

  async expire(seat: string, { time, emit }: TimedMeta): Promise<void> {
    this.expired.push(
      `${seat} after ${time - (this.taken[seat] ?? 0)} ms, as event ${emit('seats', await seat)}`,
    );
    delete this.taken[seat];
  }

  query(): number {
    return this.expired.length;
  }

  snapshot(): Uint8Array[] {
    return [Buffer.from(JSON.stringify([this.taken, this.expired]))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    [this.taken, this.expired] = JSON.parse(await textOf(chunks));
  }
}

const base = { commands: fc.constantFrom('a', 'b', 'c'), seed: 1, runs: 2, timeMs: 3_600_000 };

describe('underFaults with timers and events', () => {
  it('accepts a correct state machine, whose timers fire in the clusters too', async () => {
    let firedInLaterTerms = 0;
    class Watched extends Seats {
      override expire(seat: string, meta: TimedMeta): Promise<void> {
        if (meta.term > 1) firedInLaterTerms += 1;
        return super.expire(seat, meta);
      }
    }
    expect(await underFaults({ ...base, stateMachine: () => new Watched() })).toMatchObject({ clusters: 2 });
    expect(firedInLaterTerms).toBeGreaterThan(0);
  });

  class ReadsClock extends Seats {
    override async expire(): Promise<void> {
      this.expired.push(String(Date.now()));
    }
  }

  class Throws extends Seats {
    override expire(): never {
      throw new Error('too late');
    }
  }

  class RefusesLate extends Seats {
    override async expire(seat: string, meta: TimedMeta): Promise<void> {
      await super.expire(seat, meta);
      throw new CommandRefused('too late');
    }
  }

  it('accepts a timer that is refused before it has changed the state', async () => {
    class Refuses extends Seats {
      override async expire(seat: string, meta: TimedMeta): Promise<void> {
        if (seat !== 'a') return super.expire(seat, meta);
        meta.timers.set('b', 0);
        throw new CommandRefused('this seat is kept');
      }
    }
    await underFaults({ ...base, stateMachine: () => new Refuses(), runs: 0 });
    await underFaults({ ...base, stateMachine: () => new Refuses(), replay: withRelease('cluster:3:1000') });
  });

  it.each([
    [ReadsClock, 'time-or-chance', /`expired` differs/],
    [Throws, 'throws', /timers.fire\(\) threw .*too late/],
    [RefusesLate, 'half-done', /refused the timer '.' after it had already changed `(taken|expired)`/],
  ])('reports %o', async (Machine, kind, message) => {
    await expect(underFaults({ ...base, stateMachine: () => new Machine() })).rejects.toMatchObject({
      kind,
      message: expect.stringMatching(message),
    });
  });

  it('refuses a model', async () => {
    const options = { ...base, stateMachine: () => new Seats(), model: () => ({ apply: () => [] }) };
    await expect(underFaults(options)).rejects.toThrow(/cannot follow a state machine with timers/);
  });
});
