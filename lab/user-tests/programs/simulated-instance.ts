import type { NodeId } from '../../../src/raft/identity.ts';
import type { DiskOperation } from '../../model/scenario/scenario.ts';
import type { DurationRange } from '../../model/scenario/values/duration-range.ts';
import { healAll } from '../../worlds/faults/active-fault.ts';
import { Effects } from '../../worlds/faults/effects.ts';
import type { Hardware } from '../../worlds/world/simulated/hardware.ts';
import { rangeUs } from '../../worlds/world/simulated/machine.ts';
import type { ServiceInstance } from '../../worlds/world/simulated/service/instance.ts';
import { type Answer, askNode, type Question } from '../../worlds/world/subjects/questions.ts';
import {
  GRACE_PERIOD_MS,
  type SubjectInstance,
  unsupported,
} from '../../worlds/world/subjects/service-world.ts';

/** Injects the faults of a scenario into one simulated instance of an application. */
export class SimulatedInstance implements SubjectInstance {
  readonly effects = new Effects();
  readonly hangStateMachine = unsupported;
  readonly slowStateMachine = unsupported;
  readonly failStateMachine = unsupported;
  diedAtMs = Number.NEGATIVE_INFINITY;
  /** Whether a fault of the disk can explain a failure of the member. */
  hadDiskFault = false;
  readonly #instance: ServiceInstance;
  readonly #hardware: Hardware;
  #isWanted = true;

  constructor(instance: ServiceInstance) {
    this.#instance = instance;
    this.#hardware = instance.machine.hardware;
    this.#hardware.device.onEffect = (effect) => this.effects.note(effect);
  }

  get isRunning(): boolean {
    return this.#instance.boot?.threads.process.state === 'running';
  }

  start(): void {
    this.#isWanted = true;
    this.#instance.start();
  }

  /** Makes the first start, unless a fault has come before it. The end of that fault starts the process then. */
  startUnlessKeptDown(): void {
    if (this.#isWanted) this.start();
  }

  crash(power: boolean): void {
    this.#instance.kill(power);
    this.close();
  }

  close(): void {
    this.#isWanted = false;
    void this.#instance.stop(GRACE_PERIOD_MS).then(() => this.#isWanted && this.start());
  }

  wipe(): void {
    this.#hardware.disk.wipe();
    this.#hardware.databases.wipe();
    this.#instance.sqlFiles.delete();
  }

  pause(): () => void {
    return this.#instance.boot?.threads.process.holdPaused() ?? (() => {});
  }

  suspend(): () => void {
    return healAll([this.#hardware.clock.suspend(), this.pause()]);
  }

  livedSince(atMs: number): boolean {
    return this.#instance.boot !== null || this.diedAtMs >= atMs;
  }

  jumpClock(byMs: number, dateMs: number): void {
    this.#hardware.jumpClock(byMs, dateMs);
  }

  setClockRate(perMille: number): () => void {
    return this.#hardware.clock.overrideRate(perMille);
  }

  failDisk(operation: DiskOperation, times: number): () => void {
    this.hadDiskFault = true;
    return this.#hardware.device.failNext(operation, times);
  }

  hangDisk(): () => void {
    this.hadDiskFault = true;
    return this.#hardware.device.stall();
  }

  slowDisk(latency: DurationRange): () => void {
    const operation = rangeUs(latency);
    return this.#hardware.device.slow({ read: operation, write: operation, sync: operation });
  }

  fillDisk(bytesLeft: number): () => void {
    this.hadDiskFault = true;
    return this.#hardware.device.fill(bytesLeft);
  }

  async ask<Name extends Question>(group: string, question: Name, to?: NodeId): Promise<Answer<Name>> {
    const threads = this.#instance.boot?.threads;
    if (threads === undefined || !this.isRunning) throw new Error('its member is not running');
    return threads.call(() => askNode(threads.host?.nodes.get(group), question, to), threads.worker);
  }

  async whyNotServing(): Promise<string | null> {
    const { running } = this.#instance;
    if (running === null) return 'start() has not resolved';
    return running.signal.aborted ? 'it has not shut down since its `signal` was aborted' : null;
  }
}
