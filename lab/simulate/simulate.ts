import { resolve } from 'node:path';
import { emitWarning } from 'node:process';
import { InvalidOptions } from '../../src/common/errors.ts';
import type { Definition } from '../../src/definition/define.ts';
import { printable } from '../../src/platform/printable.ts';
import { captureStack } from '../sandbox/call-site.ts';
import { watchResources } from '../sandbox/computation.ts';
import { realNow } from '../sandbox/real-clock.ts';
import { withSandbox } from '../sandbox/sandbox.ts';
import { PackageTimers } from '../sandbox/script/package-timers.ts';
import { observeSources } from '../sandbox/state-machine/observe-sources.ts';
import { defaultSeed, SEEDS } from '../support/default-seed.ts';
import { outOfTime } from '../support/undecided.ts';
import { examineNewInstances } from '../under-faults/instance/new-instances.ts';
import { Subject } from '../under-faults/instance/subject.ts';
import type { AnyStateMachine, UnderFaultsOptions } from '../under-faults/options.ts';
import { describeThrown, errorOf } from './failure.ts';
import { LoadGaps } from './load-gaps.ts';
import { Omissions } from './omissions.ts';
import {
  type AnyOptions,
  checkedOptions,
  type DefinitionSimulateOptions,
  type SimulateOptions,
  type SimulateReport,
} from './options.ts';
import { writePage } from './script-page.ts';
import { type Script, ScriptRun, type TestContext } from './script-run.ts';
import type { ScriptedCluster } from './scripted-cluster.ts';
import { Watchdog } from './watchdog.ts';

const RUNS = 10;
/** A test that `timeMs` ends before this many runs is undecided. */
const RUNS_MIN = 3;
/** A script may compute without a pause for this long, or for `timeMs` if that is longer. */
const BLOCKED_MAX_MS = 10_000;

/**
 * Runs an asynchronous test against simulated clusters of a hand-written state machine, once for each of
 * several seeds. The script makes the calls and injects the faults, and the checks of `underFaults` apply.
 * See docs/reference/simulate.md.
 *
 * ```ts
 * await simulate({ stateMachine: () => new Counter() }, async (cluster) => {
 *   const client = cluster.client();
 *   const fault = cluster.inject({ partition: 'leader' });
 *   await client.propose(5);
 *   fault.heal();
 *   assert.equal(await client.read(), 5);
 * });
 * ```
 *
 * @throws ScriptFailed if the script throws or is stuck, or a check fails.
 * @throws TestUndecided if a handler of the load never succeeds, or if `timeMs` is too short.
 * @throws InvalidOptions listing every problem in the options.
 */
export function simulate<Machine extends AnyStateMachine>(
  options: SimulateOptions<Machine, 'lost-answer' | 'late-answer' | 'late-value'>,
  script: (cluster: ScriptedCluster<Machine>) => Promise<unknown>,
): Promise<SimulateReport>;
/** Tests the result of `defineStateMachine` in the same way. Pass a client or a node to its `bind`. */
export function simulate<Of extends Definition>(
  options: DefinitionSimulateOptions<Of, 'lost-answer' | 'late-answer' | 'late-value'>,
  script: (cluster: ScriptedCluster) => Promise<unknown>,
): Promise<SimulateReport>;
export async function simulate(given: object, script: (cluster: never) => unknown): Promise<SimulateReport> {
  const options = checkedOptions(given);
  if (typeof script !== 'function')
    throw new InvalidOptions(['script: expected an async function as the second argument of simulate()']);
  const watchdog = new Watchdog(Math.max(BLOCKED_MAX_MS, options.timeMs ?? 0));
  const packageTimers = new PackageTimers();
  try {
    return await runSeeds(options, script as Script, {
      watchdog,
      packageTimers,
      onLongSleep: longSleepAdviser(),
    });
  } finally {
    watchdog.stop();
    packageTimers.continueInRealTime();
  }
}

async function runSeeds(options: AnyOptions, script: Script, context: TestContext): Promise<SimulateReport> {
  const site = captureStack();
  const { seed = defaultSeed(), timeMs } = options;
  const runs = options.runs ?? (timeMs === undefined ? RUNS : null);
  const untilMs = realNow() + (timeMs ?? 0);
  const report = { seed, clusters: 0, commands: 0, faults: 0 };
  const untested = new Omissions(options);
  const load = new LoadGaps(options);
  for (let isLast = false; !isLast;) {
    const beganAt = realNow();
    const run = await runSeed(options, script, (seed + report.clusters) % SEEDS, load, context);
    if (run.failure !== null)
      throw errorOf({ ...run.failure, site: run.failure.site ?? site }, run, reportFailure(run, options));
    report.clusters += 1;
    report.commands += run.cluster.commands.length;
    report.faults +=
      run.faults.length -
      run.withoutEffect.length +
      run.lostAnswers.count +
      run.lateAnswers.count +
      run.lateValues.count;
    untested.add(run);
    load.add(run);
    isLast = runs === null ? realNow() - beganAt > untilMs - realNow() : report.clusters === runs;
    if (isLast) writeReport(run, options);
  }
  if (runs === null && report.clusters < RUNS_MIN) throw outOfTime('simulate', `${RUNS_MIN} runs`);
  const warnings = [...untested.describe(), ...(await load.judge(seed))];
  if (warnings.length > 0)
    emitWarning('simulate passed, but tested less than it was asked to.', {
      code: 'KONTIKI_TESTED_LITTLE',
      detail: warnings.map(printable).join('\n'),
    });
  return warnings.length === 0 ? report : { ...report, warnings };
}

/** Each seed has a new subject, so that its verdict does not depend on what earlier seeds have learned. */
async function runSeed(
  options: AnyOptions,
  script: Script,
  seed: number,
  load: LoadGaps,
  context: TestContext,
): Promise<ScriptRun> {
  const subject = new Subject(options as UnderFaultsOptions<AnyStateMachine>);
  return withSandbox([observeSources, watchResources], async () => {
    try {
      examineNewInstances(subject);
      const run = new ScriptRun(subject, options, seed, context);
      load.watchQueries(subject);
      await run.run(script);
      return run;
    } finally {
      await subject.releaseAll();
    }
  });
}

function writeReport(run: ScriptRun, { html }: AnyOptions): void {
  if (html !== undefined && run.recording !== null) writePage(html, run, run.recording);
}

/** Returns a line about the report. A file that cannot be written must not hide the failure. */
function reportFailure(run: ScriptRun, options: AnyOptions): string {
  if (options.html === undefined) return "For a timeline of the run, add `html: 'run.html'`.";
  try {
    writeReport(run, options);
    return `Report: ${resolve(options.html)}`;
  } catch (error) {
    return `The report could not be written: ${describeThrown(error)}`;
  }
}

/** The advice comes during the sleep, because the test may time out before it ends. It is no part of the report. */
function longSleepAdviser(): (what: string) => void {
  let hasAdvised = false;
  return (what) => {
    if (hasAdvised) return;
    hasAdvised = true;
    emitWarning(
      `simulate runs every heartbeat during ${what}, which is slow. cluster.skip(ms) lets that time pass quickly.`,
      { code: 'KONTIKI_LONG_SLEEP' },
    );
  };
}
