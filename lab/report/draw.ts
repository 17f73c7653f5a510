import { longestOutage } from '../workload/availability.ts';
import { describeCall } from '../workload/describe-operation.ts';
import type { Operation } from '../workload/history.ts';
import type { Drawing, DrawnFault, DrawnOperations, Lane, Trouble } from './drawing.ts';
import { evidenceOf } from './evidence.ts';
import { type PackedLines, packLines } from './packed-lines.ts';
import type { RunPicture } from './picture.ts';
import type { StepBlock } from './recorded-steps.ts';
import { replayCommand } from './replay.ts';
import type { RunResult } from './run-result.ts';

/**
 * The maximum total size of the step blocks in a page, which keeps the page small enough to send by email.
 */
const STEPS_BYTES_MAX = 12_000_000;
/** The maximum number of points per line in the index chart. More would not be visible. */
const INDEXES_MAX = 5_000;
/**
 * Matches the descriptions of faults that end by themselves. Any other fault that was not healed lasted until
 * the end of the run.
 */
const MOMENTARY = /^(membership|hand-over):|( fails| rot| throws( \d+ times)?)$/;
/**
 * The kinds of fault that stop a process from running, as named by the first word of a fault's description.
 */
const PAUSES = ['pause', 'suspend'];

/** The data embedded in an HTML report: the timeline, and the details that are decoded only on demand. */
export interface DrawnParts {
  readonly drawing: Drawing;
  /** A description of each client operation, in call order. */
  readonly deeds: PackedLines;
  /** The recorded steps, in blocks. A block is null if it was omitted to limit the size of the page. */
  readonly blocks: readonly (StepBlock | null)[];
}

export function drawRun(
  result: RunResult,
  picture: RunPicture,
  bytesMax: number = STEPS_BYTES_MAX,
): DrawnParts {
  const endMs = Math.max(result.virtualMs, 1);
  const faults = result.injections.map(
    ({ atMs, healedAtMs, what, on }): DrawnFault => ({
      fromMs: atMs,
      toMs: healedAtMs ?? (MOMENTARY.test(what) ? atMs : endMs),
      what,
      on,
    }),
  );
  const outage = longestOutage(picture.operations, endMs);
  const violation = evidenceOf(result, picture);
  const blocks = picture.steps.finish(endMs);
  const told = [
    ...faults.flatMap(({ fromMs, toMs }) => [fromMs, toMs]),
    ...result.leaders.map(({ atMs }) => atMs),
    ...(outage === null ? [] : [outage.fromMs, outage.toMs]),
  ];
  const kept = keptOf(blocks, violation === null ? told : [violation.atMs, ...told], bytesMax);
  const drawing: Drawing = {
    endMs,
    lanes: picture.lanesUntil(endMs).map((lane) => ({
      ...lane,
      troubles: [...lane.troubles, ...pausesOf(lane, faults)],
      indexes: thinned(lane.indexes),
    })),
    faults,
    operations: columnsOf(picture.operations, endMs),
    outage,
    violation,
    blocks: blocks.map((block) => ({
      fromMs: block.fromMs,
      toMs: block.toMs,
      isKept: kept.has(block),
    })),
    replay:
      result.world === undefined ? replayCommand(result).replace('kontiki run', 'kontiki replay') : null,
  };
  const deeds = packLines(picture.operations.map((one) => `client ${one.client} ${describeCall(one)}`));
  return { drawing, deeds, blocks: blocks.map((block) => (kept.has(block) ? block : null)) };
}

/**
 * Selects the step blocks that fit in `bytesMax`. Blocks that contain one of the given moments come first,
 * because readers are most likely to open them.
 */
function keptOf(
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

function pausesOf({ replica }: Lane, faults: readonly DrawnFault[]): Trouble[] {
  return faults
    .filter(({ what, on }) => on.includes(replica) && PAUSES.includes(what.split(':')[0] ?? ''))
    .map(({ fromMs, toMs }) => ({ fromMs, toMs, kind: 'paused' }));
}

function thinned<Point>(points: readonly Point[]): readonly Point[] {
  const every = Math.ceil(points.length / INDEXES_MAX);
  return every <= 1 ? points : points.filter((_, at) => at % every === 0 || at === points.length - 1);
}

function columnsOf(operations: readonly Operation[], endMs: number): DrawnOperations {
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
