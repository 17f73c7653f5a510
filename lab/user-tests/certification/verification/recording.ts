import type { GroupId } from '../../../../src/raft/identity.ts';
import type { LogStorage, StorageInstance, WriteRequest } from '../../../../src/storage/contract.ts';
import { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { DiskModel } from '../disk-model/disk-model.ts';
import { emptyImage, type Image } from '../disk-model/image.ts';
import type { JournalRecord } from '../disk-model/journal.ts';
import { Turn } from '../disk-model/process.ts';
import { Killed, type StorageFactory, StorageProcess } from '../disk-model/storage-process.ts';
import { type CrashState, crashStates } from '../faults/crash-states.ts';
import { asCheckFailed, type CheckFailed } from './check-failed.ts';
import { checkIntact } from './check-recovery.ts';
import * as content from './content.ts';
import {
  acknowledged,
  type Expectation,
  type ExpectedSnapshot,
  emptyExpectation,
  groupOf,
  latestLog,
  submitted,
  withGroup,
  withRecoveredLog,
} from './expectation.ts';
import { readRecoveredState } from './recovered-state.ts';
import { describeWorkload, type Step, type Workload } from './workload.ts';

/**
 * The simulated time for which a workload's `wait` step leaves the storage idle. It is long enough for any
 * background work that a storage does when idle.
 */
const WAIT_MS = 1000;
/**
 * The maximum number of resulting disk states to try for one simulated power loss. If there are more, they
 * are sampled.
 */
const STATES_PER_CRASH_POINT = 48;
const [first] = content.groups;

/**
 * One moment at which power loss is simulated, between two disk operations: the disk states that it could
 * leave, and the data that the storage must recover from each of them.
 */
export interface CrashPoint {
  /** The number of disk operations that the storage had performed before the simulated power loss. */
  readonly position: number;
  readonly states: readonly CrashState[];
  readonly complete: boolean;
  readonly expectation: Expectation;
}

export interface Stopped {
  readonly image: Image;
  readonly expectation: Expectation;
}

export interface Recording {
  readonly workload: Workload;
  readonly journal: readonly JournalRecord[];
  /**
   * The moments of simulated power loss during the workload's last step. Power loss during earlier steps is
   * tested by the shorter workloads that end with those steps.
   */
  readonly crashPoints: readonly CrashPoint[];
  readonly killed: Stopped;
  readonly closed: Stopped;
  /**
   * A failure that occurred while running the workload itself, before the storage was opened on any of the
   * resulting crashed or corrupted disks. Null if there was none.
   */
  readonly failure: CheckFailed | null;
}

/**
 * Runs a workload (a sequence of storage calls, or steps) on a simulated disk that records every disk
 * operation. For each disk operation of the last step, it enumerates the disk states that a power loss at
 * that moment could leave.
 */
export class Recorder {
  readonly #factory: StorageFactory;
  readonly #workload: Workload;
  readonly #random: SimulatedRandom;
  readonly #journal: JournalRecord[] = [];
  readonly #crashPoints: CrashPoint[] = [];
  #expectation = emptyExpectation;
  #enumerates = false;
  /**
   * If set, power loss is simulated right after the storage's next disk operation that matches this
   * predicate.
   */
  #losesPowerAt: ((record: JournalRecord) => boolean) | null = null;
  #model: DiskModel;
  #storageProcess: StorageProcess;
  #instance: StorageInstance | null = null;
  #logs: ReadonlyMap<GroupId, LogStorage> = new Map();
  #sequence = 0;
  #processCount = 0;

  constructor(factory: StorageFactory, workload: Workload, seed: number) {
    this.#factory = factory;
    this.#workload = workload;
    this.#random = SimulatedRandom.fromSeed(seed);
    this.#model = this.#modelOf(emptyImage);
    this.#storageProcess = this.#startProcess();
  }

  async run(): Promise<Recording> {
    let killed = this.#stopped();
    let closed = killed;
    let failure: CheckFailed | null = null;
    try {
      await this.#runWorkload();
      killed = this.#stopped();
      await this.#storageProcess.drive(this.#opened().close());
      closed = this.#stopped();
    } catch (error) {
      failure = asCheckFailed(error);
    }
    this.#storageProcess.kill();
    return {
      workload: this.#workload,
      journal: this.#journal,
      crashPoints: this.#crashPoints,
      killed,
      closed,
      failure,
    };
  }

  async #runWorkload(): Promise<void> {
    this.#enumerates = this.#workload.length === 0;
    if (this.#enumerates) this.#enumerate();
    await this.#open();
    for (const [stepIndex, step] of this.#workload.entries()) {
      if (stepIndex === this.#workload.length - 1) this.#enumerates = true;
      await this.#runStep(step, stepIndex);
    }
    this.#updateLastExpectation();
    this.#enumerates = false;
  }

  #stopped(): Stopped {
    return { image: this.#model.image(), expectation: this.#expectation };
  }

  async #runStep(step: Step, stepIndex: number): Promise<void> {
    const log = latestLog(this.#expectation, first);
    switch (step) {
      case 'append':
        return this.#append(first);
      case 'append to all':
        // Two pipelined writes to one log and one write to another log, which the storage may combine into
        // one commit.
        await Promise.all([first, ...content.groups].map((group) => this.#append(group)));
        return;
      case 'append a long entry':
        return this.#append(first, true);
      case 'vote':
        return this.#write(first, content.voteIn(log));
      case 'replace':
        return this.#write(first, content.replaceLastOf(log, first));
      case 'compact':
        return this.#compact();
      case 'install a snapshot':
        return this.#install(content.snapshotBeyond(log, first));
      case 'adopt a cluster':
        return this.#adopt();
      case 'wait':
        return this.#wait();
      case 'reopen':
        await this.#storageProcess.drive(this.#opened().close());
        return this.#restart(this.#model);
      case 'kill':
        return this.#restart(this.#model);
      case 'cut the power':
        return this.#losePower(stepIndex);
    }
  }

  async #open(): Promise<void> {
    const instance = await this.#storageProcess.open();
    this.#instance = instance;
    const { recovered, logs } = await readRecoveredState(this.#storageProcess, instance);
    checkIntact(recovered, this.#expectation);
    const { incarnation, boot, clusterId } = instance.identity;
    this.#expectation = { ...this.#expectation, incarnation, boot, clusterIds: [clusterId] };
    this.#logs = logs;
    for (const [group, { log }] of recovered.groups)
      this.#expectation = withRecoveredLog(this.#expectation, group, log);
  }

  #append(group: GroupId, long = false): Promise<void> {
    return this.#write(group, content.appendTo(latestLog(this.#expectation, group), group, long));
  }

  async #write(group: GroupId, request: Omit<WriteRequest, 'writeId'>): Promise<void> {
    this.#sequence += 1;
    const write: WriteRequest = { writeId: { boot: 1, sequence: this.#sequence }, ...request };
    this.#expectation = submitted(this.#expectation, group, write);
    const number = groupOf(this.#expectation, group).admissible.at(-1)?.write ?? 0;
    const log = this.#logs.get(group);
    if (log === undefined) throw new Error(`the log of ${group} is not open`);
    await this.#storageProcess.drive(
      log.write(write).then(() => {
        this.#expectation = acknowledged(this.#expectation, group, number);
      }),
    );
  }

  async #compact(): Promise<void> {
    const log = latestLog(this.#expectation, first);
    const snapshot = content.snapshotOf(log, first);
    if (snapshot.index === 0) return;
    await this.#writeSnapshot(snapshot);
    await this.#write(first, content.floorBelow(log));
  }

  async #install(snapshot: ExpectedSnapshot): Promise<void> {
    await this.#writeSnapshot(snapshot);
    await this.#write(first, content.floorAt(latestLog(this.#expectation, first), snapshot));
  }

  async #writeSnapshot(snapshot: ExpectedSnapshot): Promise<void> {
    const { snapshots, pendingSnapshots } = groupOf(this.#expectation, first);
    this.#expectation = withGroup(this.#expectation, first, {
      snapshots: [...snapshots, snapshot],
      pendingSnapshots: [...pendingSnapshots, snapshot],
    });
    await this.#storageProcess.drive(this.#opened().snapshots(first).write(snapshot, [snapshot.content]));
    this.#expectation = withGroup(this.#expectation, first, { snapshot, pendingSnapshots: [] });
  }

  async #adopt(): Promise<void> {
    const { clusterIds } = this.#expectation;
    this.#expectation = { ...this.#expectation, clusterIds: [...clusterIds, content.cluster] };
    await this.#storageProcess.drive(this.#opened().adoptCluster(content.cluster));
    this.#expectation = { ...this.#expectation, clusterIds: [content.cluster] };
  }

  async #wait(): Promise<void> {
    const { clock } = this.#storageProcess;
    const byMs = clock.now() + WAIT_MS;
    do {
      for (let turns = 0; turns < 2 || this.#storageProcess.process.syncs > 0; turns += 1)
        await new Turn().reached;
    } while (clock.runNext(byMs));
  }

  /**
   * Simulates power loss while a long entry is being written, and restarts the storage on a random one of the
   * disk states that this could leave.
   */
  async #losePower(stepIndex: number): Promise<void> {
    const random = this.#random.stream(describeWorkload(this.#workload.slice(0, stepIndex + 1)));
    this.#losesPowerAt = ({ kind }) => kind === 'write' || kind === 'database write';
    try {
      await this.#append(first, true);
    } catch (error) {
      if (!(error instanceof Killed)) throw error;
    }
    this.#losesPowerAt = null;
    const { states } = crashStates(this.#model, random, STATES_PER_CRASH_POINT);
    const state = states[random.integer(0, states.length)];
    await this.#restart(this.#modelOf(state?.image ?? this.#model.durableImage()));
  }

  /** Kills the current process and opens the storage in a new one. */
  async #restart(model: DiskModel): Promise<void> {
    this.#storageProcess.kill();
    this.#model = model;
    this.#storageProcess = this.#startProcess();
    await this.#open();
  }

  #startProcess(): StorageProcess {
    this.#processCount += 1;
    return new StorageProcess(this.#factory, this.#model, this.#random.stream(`life ${this.#processCount}`));
  }

  #modelOf(image: Image): DiskModel {
    const model = new DiskModel(image);
    model.onRecord = (record) => {
      this.#updateLastExpectation();
      this.#journal.push(record);
      if (this.#enumerates) this.#enumerate();
      if (this.#losesPowerAt?.(record) === true) this.#storageProcess.kill();
    };
    return model;
  }

  #enumerate(): void {
    const position = this.#journal.length;
    const random = this.#random.stream(`${describeWorkload(this.#workload)} ${position}`);
    const { states, complete } = crashStates(this.#model, random, STATES_PER_CRASH_POINT);
    this.#crashPoints.push({ position, states, complete, expectation: this.#expectation });
  }

  /**
   * Updates the record of which data must survive the most recent simulated power loss. That power loss
   * stands for any moment until the next disk operation, because the disk does not change in between. Every
   * write that the storage acknowledges in that interval must therefore survive it too.
   */
  #updateLastExpectation(): void {
    const last = this.#crashPoints.pop();
    if (last !== undefined) this.#crashPoints.push({ ...last, expectation: this.#expectation });
  }

  #opened(): StorageInstance {
    if (this.#instance === null) throw new Error('the storage is not open');
    return this.#instance;
  }
}
