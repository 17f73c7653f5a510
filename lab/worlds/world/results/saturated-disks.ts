// A remark on a simulated run whose rate is limited by its disks. Code takes no simulated time, so the clients that one batch has
// answered all call again before the next batch begins. Real clients mostly miss that batch, and wait for two.
import type { BegunStep, Scenario } from '../../../model/scenario/scenario.ts';
import type { DurationRange } from '../../../model/scenario/values/duration-range.ts';
import type { Operation } from '../../workload/history.ts';
import { latenciesOf } from '../../workload/latencies.ts';

/** A write waits for one batch or for two. A faster one does not wait for these disks, and a slower one has another limit. */
const BATCHES_PER_WRITE = { min: 0.75, max: 2.5 };

/** A part of a run in which the disks have one latency. */
interface Period {
  readonly latency: DurationRange;
  readonly fromMs: number;
  readonly toMs: number;
}

/** Returns a note if writes have arrived faster than the disks complete batches, in the baseline or for half of the run. */
export function notesOnDisks(
  { disk, durationMs, workload }: Scenario,
  begun: readonly BegunStep[],
  operations: readonly Operation[],
): string[] {
  const writes = operations.filter(({ call, outcome }) => call.kind !== 'read' && outcome?.kind === 'ok');
  const [fromMs, toMs] = [writes[0]?.calledAtMs ?? 0, writes.at(-1)?.calledAtMs ?? 0];
  const slowdowns = begun.flatMap(({ step: { fault }, atMs, healedAtMs }): Period[] =>
    fault.kind === 'disk' && fault.how === 'slows'
      ? [{ latency: fault.latency, fromMs: atMs, toMs: healedAtMs ?? toMs }]
      : [],
  );
  const periods = [{ latency: disk.latency, fromMs, toMs }, ...slowdowns].filter(
    (period) => period.toMs - period.fromMs >= durationMs / 2,
  );
  return workload.clients > 1 && periods.some((period) => isSaturated(period, writes))
    ? [
        'the disks are saturated, and the simulator can then show up to twice the real rate, because its clients need no time to call again. Confirm the rate with `--world processes`',
      ]
    : [];
}

function isSaturated({ latency, fromMs, toMs }: Period, writes: readonly Operation[]): boolean {
  // A batch needs a write and a sync, each with the mean latency.
  const batchMs = latency.fromMs + latency.toMs;
  const within = writes.filter(({ calledAtMs }) => calledAtMs >= fromMs && calledAtMs <= toMs);
  const isAlwaysBusy = within.length * batchMs > toMs - fromMs;
  const batches = latenciesOf(within).medianMs / batchMs;
  return isAlwaysBusy && batches >= BATCHES_PER_WRITE.min && batches <= BATCHES_PER_WRITE.max;
}
