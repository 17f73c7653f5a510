// What runs have not shown, even if they passed. Every format of results prints these remarks.
import { formatDuration } from '../../../src/tooling/durations.ts';
import { formatCount, formatCounted, formatMoment } from '../../../src/tooling/quantities.ts';
import { checkersOfExpect } from '../../worlds/world/expectations.ts';
import {
  type ExcusedOutage,
  type Injection,
  type RunResult,
  variantKey,
} from '../../worlds/world/results/run-result.ts';

export type Remark = readonly [label: string, lines: readonly string[]];

/** The parts of a scenario that none of its runs exercised. */
export interface Omissions {
  /** The checkers of `expect` that reached no verdict. */
  readonly notChecked: readonly string[];
  /** The steps that never took effect, each as the first run describes it. */
  readonly withoutEffect: NonNullable<RunResult['withoutEffect']>;
}

/** Groups results by their scenario file and variant, in the order of the first run of each. */
export function byScenario(results: readonly RunResult[]): [RunResult, ...RunResult[]][] {
  const groups = new Map<string, [RunResult, ...RunResult[]]>();
  for (const run of results) if (!groups.get(variantKey(run))?.push(run)) groups.set(variantKey(run), [run]);
  return [...groups.values()];
}

/** @param runs - The results of one scenario. */
export function omissionsOf(runs: readonly RunResult[]): Omissions {
  const stepOf = ({ line, writtenAtMs }: Injection): string => `${line} ${writtenAtMs}`;
  const isUnchecked = (name: string): boolean =>
    runs.some(({ notChecked }) => notChecked?.includes(name)) &&
    !runs.some(({ checkers }) => checkers.some((checker) => checker.name === name));
  // A run lists a step on both sides if only a part of its fault took effect.
  const known = new Set(
    runs.flatMap(({ injections, withoutEffect = [] }) => {
      const ineffective = new Set(withoutEffect.map(stepOf));
      return injections.map(stepOf).filter((step) => !ineffective.has(step));
    }),
  );
  const withoutEffect = runs.flatMap((run) => {
    const unknown = (run.withoutEffect ?? []).filter((one) => !known.has(stepOf(one)));
    for (const one of unknown) known.add(stepOf(one));
    return unknown;
  });
  return { notChecked: checkersOfExpect.filter(isUnchecked), withoutEffect };
}

/** Describes the expectations and the faults that none of the runs of one scenario exercised. */
export function omissionRemarks(runs: readonly RunResult[]): Remark[] {
  const { notChecked, withoutEffect } = omissionsOf(runs);
  const describe = ({ line, writtenAtMs = 0, what, why }: Omissions['withoutEffect'][number]): string =>
    `line ${line}, at ${formatDuration(writtenAtMs)}: ${what}, but ${why}`;
  return [
    ['never checked', notChecked.length === 0 ? [] : [notChecked.join(', ')]],
    ['never took effect', withoutEffect.map(describe)],
  ];
}

/** Describes the excused outages, a load that was far lighter than the scenario says, and what the runs noted or left out. */
export function runRemarks(runs: readonly RunResult[]): Remark[] {
  return [
    ['excused outage', outageLines(runs)],
    ['achieved rate', rateLines(runs)],
    ['notes', [...new Set(runs.flatMap(({ notes = [] }) => notes))]],
    ['not supported', [...new Set(runs.flatMap(({ notExpressed = [] }) => notExpressed))]],
  ];
}

/** Returns all remarks on the runs of one scenario. */
export function remarksOf(runs: readonly RunResult[]): Remark[] {
  return [...omissionRemarks(runs), ...runRemarks(runs)];
}

/** Turns remarks into lines that each carry their label, for a format without columns. */
export function labelledLines(remarks: readonly Remark[]): string[] {
  return remarks.flatMap(([label, lines]) =>
    lines.map(
      (line) => `${label === 'notes' ? 'Note' : label.charAt(0).toUpperCase() + label.slice(1)}: ${line}`,
    ),
  );
}

function outageLines(runs: readonly RunResult[]): string[] {
  const lengthOf = ({ fromMs, toMs }: ExcusedOutage): number => toMs - fromMs;
  const describe = (outage: ExcusedOutage): string =>
    `${formatMoment(lengthOf(outage))} from ${formatMoment(outage.fromMs)}: ${outage.excuse}`;
  const all = runs.flatMap(({ seed, excusedOutages = [] }) =>
    excusedOutages.map((one) => ({ ...one, seed })),
  );
  if (runs.length === 1 || all.length === 0) return all.map(describe);
  const longest = all.reduce((a, b) => (lengthOf(b) > lengthOf(a) ? b : a));
  const affected = formatCounted(new Set(all.map(({ seed }) => seed)).size, 'seed');
  return [`with ${affected}; the longest, with seed ${longest.seed}, lasted ${describe(longest)}`];
}

function rateLines(runs: readonly RunResult[]): string[] {
  const rates = runs.flatMap(({ rate }) => rate ?? []).sort((a, b) => a.achieved - b.achieved);
  const [lowest] = rates;
  if (lowest === undefined || 2 * lowest.achieved >= lowest.planned) return [];
  const format = (rate: number): string => (rate < 10 ? String(rate) : formatCount(Math.round(rate)));
  const range = [...new Set([lowest, rates.at(-1) ?? lowest].map(({ achieved }) => format(achieved)))];
  return [
    `${range.join(' to ')} of ${formatCount(lowest.planned)} operations a second; ` +
      'a client waits for each answer before its next call, so `workload.clients` limits the rate',
  ];
}
