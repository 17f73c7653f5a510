import type { TimelineData, TimelineFault } from '../page/timeline.ts';

export interface Band {
  readonly top: number;
  readonly height: number;
}

/**
 * The vertical position of each part of the timeline. It does not depend on the zoom level, so that nothing
 * jumps when zooming.
 */
export interface Layout {
  /** The faults, arranged in rows so that overlapping faults are in different rows. */
  readonly faultRows: readonly (readonly TimelineFault[])[];
  readonly lanes: readonly Band[];
  readonly latencies: Band;
  readonly throughput: Band;
  /** Null if the run recorded no indexes, as on real processes. */
  readonly indexes: Band | null;
  /** The lower edge of the canvas, below which the time axis has its labels. */
  readonly axis: number;
}

export const FAULT_ROW = 18;
/**
 * The height in pixels of one replica's row (lane) on the timeline, including space for message labels. Rows
 * are smaller when there are many replicas.
 */
const laneHeight = (lanes: number): number => (lanes > 5 ? 56 : 76);
const GAP = 10;

export function layoutOf({ faults, lanes }: TimelineData): Layout {
  const faultRows = rowsOf(faults);
  const lanesTop = faultRows.length * FAULT_ROW + GAP;
  const lane = laneHeight(lanes.length);
  const latencies = { top: lanesTop + lanes.length * lane + GAP, height: 120 };
  const throughput = { top: latencies.top + latencies.height + GAP, height: 56 };
  const hasIndexes = lanes.some(({ indexes }) => indexes.length > 0);
  const indexes = hasIndexes ? { top: throughput.top + throughput.height + GAP, height: 90 } : null;
  const last = indexes ?? throughput;
  const axis = last.top + last.height + GAP;
  return {
    faultRows,
    lanes: lanes.map((_, at) => ({ top: lanesTop + at * lane, height: lane })),
    latencies,
    throughput,
    indexes,
    axis,
  };
}

/**
 * Returns the vertical position of the bar that shows a replica's role, within that replica's row of the
 * timeline. When zoomed in, the bar is thinner to leave space for messages.
 */
export function barOf({ top, height }: Band, isZoomedIn: boolean): Band {
  return isZoomedIn ? { top: top + 16, height: 18 } : { top: top + 2, height: height - 12 };
}

function rowsOf(faults: readonly TimelineFault[]): TimelineFault[][] {
  const rows: TimelineFault[][] = [];
  for (const fault of faults) {
    const row = rows.find((one) => (one.at(-1)?.toMs ?? 0) < fault.fromMs);
    if (row === undefined) rows.push([fault]);
    else row.push(fault);
  }
  return rows;
}
