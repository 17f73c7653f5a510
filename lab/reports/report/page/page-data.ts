import { longestOutage } from '../../../worlds/workload/availability.ts';
import { describeEnding } from '../../../worlds/workload/describe-operation.ts';
import type { Operation } from '../../../worlds/workload/history.ts';
import type { RunResult } from '../../../worlds/world/results/run-result.ts';
import { replayCommand } from '../replay.ts';
import { operationsName } from '../terminal.ts';
import { evidenceOf } from './evidence.ts';
import { type PackedLines, packLines } from './packed-lines.ts';
import type { StepBlock } from './recorded-steps.ts';
import type { RunRecording } from './run-recording.ts';
import type { Impairment, Lane, OperationColumns, TimelineData, TimelineFault } from './timeline.ts';

/**
 * The maximum total size of the compressed event trace in an HTML report, which keeps the report small enough
 * to send by email.
 */
const STEPS_BYTES_MAX = 12_000_000;
/**
 * The maximum number of points per line in the chart of commit and applied indexes. More would not be
 * visible.
 */
const INDEXES_MAX = 5_000;
/**
 * Matches the descriptions of faults that end by themselves, such as a failed disk write. The report's
 * timeline shows these as a point in time, and any other fault that was never healed as lasting until the end
 * of the run.
 */
const MOMENTARY = /^(membership|hand-over):|( fails| rot| throws( \d+ times)?)$/;
/**
 * The kinds of fault that stop a process from running, as named by the first word of a fault's description.
 */
const PAUSES = ['pause', 'suspend'];

/** The data embedded in an HTML report: the timeline, and the details that are decoded only on demand. */
export interface PageData {
  readonly timeline: TimelineData;
  /** A description of each client operation, in call order. */
  readonly operationLines: PackedLines;
  /**
   * The run's recorded events, in compressed blocks that each cover a time range. A block is null if it was
   * omitted to limit the size of the HTML report.
   */
  readonly blocks: readonly (StepBlock | null)[];
}

export function buildPageData(
  result: RunResult,
  recording: RunRecording,
  bytesMax: number = STEPS_BYTES_MAX,
): PageData {
  const endMs = Math.max(result.virtualMs, 1);
  const faults = result.injections.map(
    ({ atMs, healedAtMs, what, on }): TimelineFault => ({
      fromMs: atMs,
      toMs: healedAtMs ?? (MOMENTARY.test(what) ? atMs : endMs),
      what,
      on,
    }),
  );
  const outage = result.probes ? result.probes.outage : longestOutage(recording.operations, endMs);
  const violation = evidenceOf(result, recording);
  const blocks = recording.steps.finish(endMs);
  const eventTimes = [
    ...faults.flatMap(({ fromMs, toMs }) => [fromMs, toMs]),
    ...result.leaders.map(({ atMs }) => atMs),
    ...(outage === null ? [] : [outage.fromMs, outage.toMs]),
  ];
  const kept = selectBlocks(
    blocks,
    violation === null ? eventTimes : [violation.atMs, ...eventTimes],
    bytesMax,
  );
  const shown = recording.calls === null ? operationsName(result) : 'operations';
  const timeline: TimelineData = {
    endMs,
    lanes: recording.lanesUntil(endMs).map((lane) => ({
      ...lane,
      impairments: [...lane.impairments, ...pausesOf(lane, faults)],
      indexes: downsample(lane.indexes),
    })),
    faults,
    operations: columnsOf(recording.operations, endMs),
    operationsName: shown,
    outage,
    violation,
    blocks: blocks.map((block) => ({
      fromMs: block.fromMs,
      toMs: block.toMs,
      isKept: kept.has(block),
    })),
    replay:
      result.world === undefined && recording.calls === null
        ? replayCommand(result).replace('kontiki run', 'kontiki replay')
        : null,
  };
  const operationLines = packLines(
    recording.operations.map(shown === 'probes' ? describeProbe : recording.describeOperation),
  );
  return { timeline, operationLines, blocks: blocks.map((block) => (kept.has(block) ? block : null)) };
}

/**
 * Selects which blocks of recorded events to embed in the HTML report, up to `bytesMax` in total. Blocks that
 * contain one of `moments` (such as the times of faults and elections) have priority, because readers are
 * most likely to open them.
 */
function selectBlocks(
  blocks: readonly StepBlock[],
  moments: readonly number[],
  bytesMax: number,
): ReadonlySet<StepBlock> {
  const kept = new Set<StepBlock>();
  let bytes = 0;
  const eventful = moments.flatMap((atMs) => blocks.find(({ toMs }) => atMs <= toMs) ?? []);
  for (const block of [...eventful, ...blocks]) {
    if (kept.has(block) || bytes + block.bytes.length > bytesMax) continue;
    kept.add(block);
    bytes += block.bytes.length;
  }
  return kept;
}

function describeProbe(operation: Operation): string {
  return `a probe of group ${operation.call.key}${describeEnding(operation)}`;
}

function pausesOf({ replica }: Lane, faults: readonly TimelineFault[]): Impairment[] {
  return faults
    .filter(({ what, on }) => on.includes(replica) && PAUSES.includes(what.split(':')[0] ?? ''))
    .map(({ fromMs, toMs }) => ({ fromMs, toMs, kind: 'paused' }));
}

function downsample<Point>(points: readonly Point[]): readonly Point[] {
  const every = Math.ceil(points.length / INDEXES_MAX);
  return every <= 1 ? points : points.filter((_, at) => at % every === 0 || at === points.length - 1);
}

function columnsOf(operations: readonly Operation[], endMs: number): OperationColumns {
  const micros = (ms: number): number => Math.round(ms * 1000);
  let beforeUs = 0;
  return {
    after: operations.map(({ calledAtMs }) => {
      const after = micros(calledAtMs) - beforeUs;
      beforeUs += after;
      return after;
    }),
    took: operations.map(({ calledAtMs, outcome }) => micros(outcome?.atMs ?? endMs) - micros(calledAtMs)),
    outcomes: operations.map(({ outcome }) => (outcome?.kind ?? 'unknown').charAt(0)).join(''),
  };
}
