import type { NodeId } from '../../../src/raft/identity.ts';
import { table } from '../../../src/tooling/table.ts';
import type { ResourceSample } from '../../worlds/world/results/run-result.ts';

const ROWS = 12;
/**
 * The minimum time covered by a row of the resource-use table. Each replica reports its memory, open files
 * and disk use at least once in this time, so no row lacks values.
 */
const ROW_MS_MIN = 4_000;

/**
 * Formats a table of the processes' peak resource use, with a row for each period of the run. Ends with a
 * newline.
 */
export function formatResources(samples: readonly ResourceSample[]): string {
  const replicas = [...new Set(samples.map(({ replica }) => replica))].sort();
  const rows = Math.min(ROWS, Math.floor(spanOf(samples).ms / ROW_MS_MIN));
  const parts = splitByTime(samples, Math.max(1, rows));
  const cell = (part: readonly ResourceSample[], replica: NodeId): string => {
    const replicaSamples = part.filter((sample) => sample.replica === replica);
    if (replicaSamples.length === 0) return '-';
    const { memoryBytes, descriptors, diskBytes } = peakOf(replicaSamples);
    return `${megabytes(memoryBytes)} MB ${descriptors} fds ${megabytes(diskBytes)} MB`;
  };
  const lines = parts.map((part) => [
    `${Math.round((part[0]?.atMs ?? 0) / 1000)} s`,
    ...replicas.map((replica) => cell(part, replica)),
  ]);
  const heading = ['from', ...replicas.map((replica) => `${replica}: memory, files, disk`)];
  return table([heading, ...lines])
    .map((line) => `  ${line}\n`)
    .join('');
}

/**
 * Detects a replica whose memory or open descriptors keep growing, by comparing the second and the last
 * quarter of the run; the first quarter is warm-up. Returns a message, or null if there is no growth.
 */
export function findGrowth(samples: readonly ResourceSample[]): string | null {
  const [, before = [], , after = []] = splitByTime(samples, 4);
  for (const replica of new Set(samples.map((sample) => sample.replica))) {
    const [earlier, later] = [before, after].map((part) =>
      peakOf(part.filter((sample) => sample.replica === replica)),
    );
    if (!earlier || !later || earlier.memoryBytes === 0) continue;
    if (later.memoryBytes > 1.3 * earlier.memoryBytes + MEMORY_SLACK_BYTES) {
      return `${replica} used ${megabytes(earlier.memoryBytes)} MB of memory in the second quarter of the run, and ${megabytes(later.memoryBytes)} MB in the last`;
    }
    if (later.descriptors > earlier.descriptors + DESCRIPTOR_SLACK) {
      return `${replica} had ${earlier.descriptors} descriptors open in the second quarter of the run, and ${later.descriptors} in the last`;
    }
  }
  return null;
}

/** The growth in memory use that does not count as a leak, to allow for the timing of garbage collection. */
const MEMORY_SLACK_BYTES = 20_000_000;
/**
 * The number of additional open file descriptors that does not count as a leak, to allow for connections that
 * are being replaced.
 */
const DESCRIPTOR_SLACK = 20;

/** Returns the maximum of each resource over the samples. */
function peakOf(samples: readonly ResourceSample[]): Omit<ResourceSample, 'atMs' | 'replica'> {
  const most = (of: (sample: ResourceSample) => number): number =>
    samples.reduce((highest, sample) => Math.max(highest, of(sample)), 0);
  return {
    memoryBytes: most((one) => one.memoryBytes),
    descriptors: most((one) => one.descriptors),
    diskBytes: most((one) => one.diskBytes),
  };
}

/** Splits the samples into `count` periods of equal length, and omits empty periods. */
function splitByTime(samples: readonly ResourceSample[], count: number): ResourceSample[][] {
  const { fromMs, ms } = spanOf(samples);
  const eachMs = ms / count;
  return Array.from({ length: count }, (_, part) =>
    samples.filter(({ atMs }) => Math.floor((atMs - fromMs) / eachMs) === part),
  ).filter((part) => part.length > 0);
}

function spanOf(samples: readonly ResourceSample[]): { readonly fromMs: number; readonly ms: number } {
  // Use `reduce` instead of `Math.min(...times)`: a day-long run has more samples than a function call can
  // take arguments.
  const fromMs = samples.reduce((least, { atMs }) => Math.min(least, atMs), Number.POSITIVE_INFINITY);
  const toMs = samples.reduce((most, { atMs }) => Math.max(most, atMs), 0);
  return { fromMs, ms: toMs - fromMs + 1 };
}

const megabytes = (bytes: number): string => (bytes / 1e6).toFixed(bytes < 1e7 ? 1 : 0);
