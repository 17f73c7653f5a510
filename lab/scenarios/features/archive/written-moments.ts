import type { OperationRequest } from '../../../../src/client/admin/admin-servers.ts';
import type { ArchiveReport } from '../../../../src/common/admin/archive-protocol.ts';
import type { GroupId, NodeId } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import {
  clusterOf,
  HEADER_BYTES,
  type Head,
  type Moment,
  RecordKind,
} from '../../../../src/service/archive/format.ts';
import type { SimulatedClock } from '../../../worlds/world/simulated/engine/clock.ts';
import type { AppliedLogs } from './applied-logs.ts';
import type { Verdicts } from './verdicts.ts';

/** A step of the date from this size on begins a new range. */
const JUMP_MS = 2000;

export interface WrittenMoment extends Moment {
  readonly file: string;
  readonly head: Head;
  /** For how long archives had run when its round began. */
  readonly runningMs: number;
  /** Whether the archive has gone on after it, and so takes it to be durable. */
  isRecorded: boolean;
}

/** What all processes of an archive have in common. */
export interface ArchiveWorld {
  readonly verdicts: Verdicts;
  readonly logs: AppliedLogs;
  readonly clock: SimulatedClock;
  readonly memberIds: readonly NodeId[];
  readonly moments: WrittenMoment[];
  /** The highest entry of each group from which the archive has asked the members to hold the log. */
  readonly heldFrom: Map<GroupId, Index>;
  /** The ids in its reports. A process that finds no file of entries draws a new one. */
  readonly ids: Set<string>;
  /** Whether a member can have missed the archive's first report. */
  readonly losesReports: boolean;
  runningMs: number;
  /** The sum of the steps of the archive's date, and their number. */
  steps: { readonly ms: number; readonly count: number };
}

/** Follows the calls and the writes of one process, and judges each moment as it is written. */
export class MomentWitness {
  readonly #world: ArchiveWorld;
  readonly #heads = new Map<string, Head>();
  /** `AppliedLogs.count` at the latest request for each group's barrier. */
  readonly #marks = new Map<GroupId, number>();
  readonly #asked = new Set<NodeId>();
  #round = { runningMs: 0, wallMs: 0, steps: { ms: 0, count: 0 } };
  #appended: WrittenMoment | null = null;
  /** The steps of the date at the previous moment, or null if one has fallen into its round. */
  #stepsBefore: ArchiveWorld['steps'] | null = null;

  constructor(world: ArchiveWorld) {
    this.#world = world;
  }

  onCall(member: NodeId, { operation, group, arguments: given }: OperationRequest): void {
    const { logs, heldFrom, runningMs, clock, steps } = this.#world;
    const { id, from } = (Object(given).report ?? {}) as Partial<ArchiveReport>;
    if (id) this.#world.ids.add(id);
    if (from) heldFrom.set(group, Math.max(from, heldFrom.get(group) ?? 0));
    if (operation === 'readLog') this.#asked.add(member);
    if (operation !== 'markLog') return;
    this.onRoundEnded();
    this.#marks.set(group, logs.count);
    this.#round = { runningMs, wallMs: clock.wallMs, steps };
  }

  onRoundEnded(): void {
    if (this.#appended !== null) this.#appended.isRecorded = true;
    this.#appended = null;
  }

  /** Returns the function to call once the append has succeeded. */
  onAppend(file: string, record: Uint8Array): (() => void) | undefined {
    if (!file.endsWith('.entries') || record[4] === RecordKind.batch) return undefined;
    const value = JSON.parse(Buffer.from(record.subarray(HEADER_BYTES)).toString());
    const head = this.#heads.getOrInsert(file, value);
    if (record[4] === RecordKind.head) return undefined;
    const moment: WrittenMoment = {
      ...value,
      file,
      head,
      runningMs: this.#round.runningMs,
      isRecorded: false,
    };
    this.#checkEnds(moment);
    this.#checkDate(moment);
    this.#checkGap(moment);
    this.#world.moments.push(moment);
    return () => {
      const { steps } = this.#world;
      this.#appended = moment;
      this.#stepsBefore = steps === this.#round.steps ? steps : null;
      this.#asked.clear();
    };
  }

  #checkEnds({ head, ends, date }: WrittenMoment): void {
    const { logs, verdicts, clock } = this.#world;
    const firstOrder = logs.at(clusterOf(head), ends[0]?.index ?? 0)?.order ?? 0;
    for (const [at, { group, clusterId }] of head.groups.entries()) {
      const index = ends[at]?.index ?? 0;
      const [last, next] = [logs.at(clusterId, index), logs.at(clusterId, index + 1)];
      const nextOrder = next?.order ?? Infinity;
      const require = (holds: boolean, what: string): void =>
        verdicts.require(
          'moments-exact',
          holds,
          () => `a moment ends at entry ${index} of ${group}, ${what}`,
        );
      require(index <= logs.lastIndexOf(clusterId), 'which no replica has applied');
      require(nextOrder >=
        (this.#marks.get(group) ?? Infinity), 'but the next was applied before its round began');
      require(nextOrder > firstOrder, 'but the next was applied before the end of its first group');
      if (last === undefined) continue;
      require(date >= last.wallMs - (clock.setBackMs - last.setBackMs), 'which was applied after its date');
    }
  }

  /** After a small step back, the dates go on from the previous moment. */
  #checkDate({ date }: WrittenMoment): void {
    const { verdicts, clock, steps } = this.#world;
    if (steps !== this.#round.steps) return;
    const latest = clock.wallMs + (clock.setBackMs > 0 ? JUMP_MS : 0) + 10;
    verdicts.require(
      'moments-exact',
      date >= this.#round.wallMs && date <= latest,
      () =>
        `a moment has the date ${date}, but its round has lasted from ${this.#round.wallMs} to ${clock.wallMs}`,
    );
  }

  #checkGap({ head, date }: WrittenMoment): void {
    const { verdicts, logs, steps, memberIds, losesReports, moments } = this.#world;
    const gap = date === head.date ? head.gap : null;
    const before = moments.findLast(({ file }) => file === head.previous?.file)?.head;
    const identify = (one?: Head): string | undefined => one?.groups.map(({ clusterId }) => clusterId).join();
    const isExplained = {
      'fell-behind': (logs.mayLackEntries || losesReports) && memberIds.every((id) => this.#asked.has(id)),
      'clock-jumped': steps.count > 0,
      'groups-changed': identify(before) !== identify(head),
      'log-replaced': false,
      damage: false,
    };
    verdicts.require(
      'gaps-explained',
      gap === null || isExplained[gap],
      () => `a range begins with the gap "${gap}", which nothing explains`,
    );
    const jumpMs = steps === this.#round.steps ? steps.ms - (this.#stepsBefore ?? steps).ms : 0;
    const isOneStep = steps.count === (this.#stepsBefore?.count ?? 0) + 1;
    verdicts.require(
      'gaps-explained',
      gap !== null || !isOneStep || Math.abs(jumpMs) <= JUMP_MS,
      () => `the clock has jumped by ${jumpMs} ms, but the range goes on`,
    );
  }
}
