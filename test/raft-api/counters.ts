import type { CoreEffect, Envelope, Member, RaftCoreOptions } from 'kontiki/raft';
import { uniformInt } from 'pure-rand/distribution/uniformInt';
import { mersenne } from 'pure-rand/generator/mersenne';
import { DurableCounter } from '../../examples/raft-core/durable-counter.ts';

export const clusterId = 'c1'.repeat(8);
export const memberOf = (id: string, disk = '0'): Member => ({
  id,
  incarnation: id.padEnd(16, disk),
  address: id,
});

interface Running {
  readonly counter: DurableCounter;
  /** The effects that the replica has taken but not performed. A crash loses them. */
  readonly backlog: CoreEffect[];
}

/** Counters in virtual time, with slow disks and a network that loses, repeats and reorders. Only files survive a crash. */
export class Counters {
  readonly running = new Map<string, Running>();
  readonly disks = new Map<string, Map<string, Uint8Array>>();
  /** The effects that were performed, with the id of their replica. */
  readonly history: (CoreEffect & { readonly by: string })[] = [];
  now = 0;
  isolated: string | null = null;
  /** Copies a message, as a network would. */
  carry: (envelope: Envelope) => Envelope = (envelope) => structuredClone(envelope);
  readonly random: () => number;
  readonly #raft: RaftCoreOptions['raft'];
  #inFlight: Envelope[] = [];

  constructor(seed: number, raft: RaftCoreOptions['raft'] = {}) {
    const generator = mersenne(seed);
    this.random = () => uniformInt(generator, 0, 999_999) / 1_000_000;
    this.#raft = { snapshotChunkBytes: 1, ...raft };
    for (const id of 'abc') this.start(id);
  }

  /** Starts a replica. If it is running, it crashes first. */
  start(id: string, disk = '0'): void {
    const { incarnation } = memberOf(id, disk);
    const files = this.disks.get(id + disk) ?? new Map<string, Uint8Array>();
    this.disks.set(id + disk, files);
    const counter = new DurableCounter(
      {
        now: () => this.now,
        send: (envelope) => this.#inFlight.push(envelope),
        readFile: (name) => files.get(name),
        replaceFile: (name, data) => files.set(name, data),
      },
      {
        clusterId,
        id,
        incarnation,
        random: this.random,
        raft: this.#raft,
        bootstrap: [...'abc'].map((one) => memberOf(one)),
      },
    );
    this.running.set(id, { counter, backlog: [] });
  }

  step(): void {
    this.now += 10;
    for (const envelope of this.#inFlight.splice(0)) {
      const fate = this.random();
      if (fate < 0.02 || [envelope.from.id, envelope.to.id].includes(this.isolated ?? '')) continue;
      if (fate < 0.35) this.#inFlight.push(envelope);
      if (fate > 0.3) this.running.get(envelope.to.id)?.counter.core.receive(this.now, this.carry(envelope));
    }
    for (const [id, replica] of this.running) this.#work(id, replica);
  }

  until<Value>(find: () => Value | undefined | false): Value {
    for (let steps = 0; steps < 10_000; steps += 1) {
      const found = find();
      if (found !== undefined && found !== false) return found;
      this.step();
    }
    throw new Error(`100 s passed without ${find}`);
  }

  leader(): DurableCounter {
    const leads = ({ counter }: Running): boolean => counter.core.status().role === 'leader';
    return this.until(() => [...this.running.values()].find(leads)).counter;
  }

  add(times: number): void {
    const totals: unknown[] = [];
    for (let count = 0; count < times; count += 1) this.leader().add(1, (total) => totals.push(total));
    this.until(() => totals.length === times);
  }

  read(id: string): number {
    const totals: number[] = [];
    this.running.get(id)?.counter.read((total) => totals.push(total));
    return this.until(() => totals[0]);
  }

  #work(by: string, { counter, backlog }: Running): void {
    if ((counter.core.deadline ?? Infinity) <= this.now) counter.core.tick(this.now);
    // Messages and reads overtake the work of the disk and the state machine.
    const effects = counter.core.takeEffects();
    const isPrompt = ({ kind }: CoreEffect): boolean => kind === 'send' || kind === 'read-ready';
    backlog.push(...effects.filter((effect) => !isPrompt(effect)));
    for (const effect of [...effects.filter(isPrompt), ...backlog.splice(0, this.random() * 3)]) {
      this.history.push({ ...effect, by });
      counter.perform(effect);
    }
  }
}
