import { msgpackCodec } from '../../src/common/codec/command-codec.ts';
import { callOf } from '../../src/definition/caller/call-sender.ts';
import { planOfDefinition } from '../../src/definition/define.ts';
import { definedHooksOf } from '../../src/definition/replica/plugin/internals.ts';
import { hooks } from '../../src/index.ts';
import { pluginOf } from '../../src/node/runtime/plugin.ts';
import { TimedState } from '../../src/node/time/timed-state.ts';
import { AppliedVersions } from '../../src/node/versions/applied-versions.ts';
import { runAtOnce } from '../../src/platform/steps.ts';

const codec = msgpackCodec();
const STAMP = { time: Date.UTC(2026, 0, 1), seed: 'ab'.repeat(32) };

/** A defined state machine with the versions, timers and events of a node, but without Raft. */
export class LoneReplica {
  readonly machine;
  readonly internals;
  readonly versions: AppliedVersions;
  readonly timed: TimedState;
  index = 0;
  readonly #plan;

  constructor(definition) {
    this.#plan = planOfDefinition(definition);
    this.machine = definition.create();
    this.internals = definedHooksOf(this.machine[hooks]);
    const plugin = pluginOf(this.machine[hooks]);
    this.versions = new AppliedVersions(this.machine[hooks], plugin);
    this.timed = new TimedState(this.machine[hooks], this.versions, plugin.timers);
  }

  static async start(definition, version?: number): Promise<LoneReplica> {
    const replica = new LoneReplica(definition);
    await replica.activate(version ?? replica.machine[hooks].versions.max);
    const settings = { cluster: 'lone', streams: replica.timed.events.declared };
    replica.timed.applyRecord(replica.#next(), { elapsedMs: 0, settings });
    return replica;
  }

  /** The tables, as a query sees them. */
  get db() {
    return this.internals.database.tables;
  }

  get digest(): string {
    return this.machine[hooks].digest();
  }

  async activate(version: number, manifest = this.internals.manifestOf(version)): Promise<void> {
    const activation = { format: 3, stateMachine: version, stamped: true, stamp: STAMP, manifest } as const;
    await this.versions.apply(this.#next(), activation);
  }

  encode(name: string, input?: unknown, key?: string): Uint8Array {
    return codec.encode(callOf(this.#plan, name, input, key, 1).envelope);
  }

  call(name: string, input?: unknown, key?: string) {
    return this.apply(this.encode(name, input, key));
  }

  apply(bytes: Uint8Array) {
    return this.timed.apply(this.machine, codec.decode(bytes), this.#next());
  }

  advance(elapsedMs: number): void {
    this.timed.applyRecord(this.#next(), { elapsedMs, settings: null });
  }

  /** Takes over the state of `source`, from chunks of its snapshot if they are given. */
  async restore(source: LoneReplica, chunks = source.machine.snapshot()): Promise<this> {
    await this.machine.restore(chunks, { version: source.versions.active.stateMachine });
    runAtOnce(this.timed.timers.load(source.timed.timers.freeze()));
    runAtOnce(this.timed.events.load(source.timed.events.freeze()));
    this.versions.adopt(source.versions.active);
    this.versions.stamps.set(STAMP);
    this.index = source.index;
    return this;
  }

  #next() {
    this.index += 1;
    return { index: this.index, term: 1 };
  }
}

/** Returns the details of the refusal that `call` throws. */
export function refusalOf(call: () => unknown) {
  try {
    call();
  } catch (error) {
    if (error.code !== 'KONTIKI_COMMAND_REFUSED') throw error;
    return error.details;
  }
  throw new Error('the call was not refused');
}
