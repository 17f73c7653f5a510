import { InvalidOptions } from '../../../src/common/errors.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import { formatMoment } from '../../../src/tooling/quantities.ts';
import { typeScriptHint } from '../../../src/tooling/typescript-hint.ts';
import { idsUpTo } from '../../model/scenario/checks/membership-checks.ts';
import type { Scenario } from '../../model/scenario/scenario.ts';
import { vacuousRunChecker } from '../../worlds/checkers/liveness/vacuous-run.ts';
import {
  discountIfDelayed,
  type SchedulingDelay,
  watchSchedulingDelays,
} from '../../worlds/world/processes/recording/scheduling-delay.ts';
import { Sandbox } from '../../worlds/world/processes/sandbox.ts';
import { notExpressed } from '../../worlds/world/processes/unsupported-features.ts';
import { type RunResult, verdictOf } from '../../worlds/world/results/run-result.ts';
import type { PlayOptions } from '../../worlds/world/scenario-run.ts';
import { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import { ServiceWorld } from '../../worlds/world/subjects/service-world.ts';
import { SubjectRun } from '../../worlds/world/subjects/subject-run.ts';
import { CommandInstance } from './command-instance.ts';
import { Deployment } from './deployment.ts';
import { GroupRouter } from './group-router.ts';
import { printableLines } from './printable-lines.ts';
import { ProcessGroup } from './process-group.ts';

export interface CommandRunOptions extends PlayOptions {
  readonly seed: number;
  /** The shell command that runs one instance. */
  readonly command: string;
  /** The shell command that uses the instances during the faults. */
  readonly test?: string | undefined;
  readonly toxiproxy?: string | undefined;
}

interface Culprit {
  readonly lastLines: readonly string[];
}

const POLL_INTERVAL_MS = 50;
/** The time that the test gets for its own checks, once the instances have recovered. */
const TEST_TIMEOUT_MS = 300_000;
const LINES_PER_INSTANCE = 8;
const STACK_LINES_MAX = 60;
const HEADLINE_CHARACTERS_MAX = 500;

/**
 * Runs a scenario on real processes of a user's program. The run's folder is kept only after a violation.
 *
 * @throws InvalidOptions if the program does not start, or would use a directory or cluster other than the lab's.
 */
export async function runOnCommand(scenario: Scenario, options: CommandRunOptions): Promise<RunResult> {
  const sandbox = await Sandbox.open({ ...options, scenario });
  let keep = false;
  try {
    const result = await new CommandRun(scenario, options, new Deployment(sandbox)).execute();
    keep = result.verdict === 'violated';
    return { ...result, kept: keep ? sandbox.folder : null };
  } finally {
    await sandbox.close({ keep });
  }
}

class CommandRun {
  readonly #scenario: Scenario;
  readonly #options: CommandRunOptions;
  readonly #deployment: Deployment;
  readonly #sandbox: Sandbox;
  readonly #instances: ReadonlyMap<NodeId, CommandInstance>;
  readonly #world: ServiceWorld;
  readonly #run: SubjectRun;
  readonly #router: GroupRouter;
  readonly #delays = { 'the lab': [] as SchedulingDelay[], 'the proxies': [] as SchedulingDelay[] };
  #test: ProcessGroup | null = null;
  /** The program whose exit has ended the run. */
  #culprit: Culprit | null = null;
  #hasStarted = false;
  #isTesting = false;
  #events = 0;

  constructor(scenario: Scenario, options: CommandRunOptions, deployment: Deployment) {
    const { sandbox } = deployment;
    const nowMs = (): number => sandbox.nowMs();
    this.#scenario = scenario;
    this.#options = options;
    this.#deployment = deployment;
    this.#sandbox = sandbox;
    this.#instances = new Map(idsUpTo(scenario.cluster.replicas).map((id) => [id, this.#createInstance(id)]));
    this.#world = new ServiceWorld(this.#instances, sandbox.links, nowMs);
    this.#run = new SubjectRun({
      scenario,
      world: this.#world,
      cluster: this.#world,
      random: SimulatedRandom.fromSeed(options.seed).stream('timeline'),
      nowMs,
      schedule: (delayMs, _label, callback) => sandbox.schedule(delayMs, callback),
      properties: {
        'no-failure':
          'No instance exits until a fault has begun, and none dies of an uncaught error unless a fault has stopped its member.',
        ...(options.test !== undefined && { test: 'The test exits with code 0.' }),
      },
    });
    this.#router = new GroupRouter(this.#world, this.#instances, (observation) => {
      this.#run.observe(observation);
      options.observe?.(observation);
    });
    options.onOperations?.(this.#run.probe.history.operations);
  }

  async execute(): Promise<RunResult> {
    const sandbox = this.#sandbox;
    sandbox.onProxyDelay = (delay) => this.#delays['the proxies'].push(delay);
    const stopWatching = watchSchedulingDelays(
      () => sandbox.nowMs(),
      (delay) => this.#delays['the lab'].push(delay),
    );
    let result: Omit<RunResult, 'trace'>;
    try {
      await this.#deployment.open(this.#world.machineIds);
      for (const instance of this.#instances.values()) await instance.open();
      await this.#supervise(this.#script());
      await sandbox.confirm();
      result = this.#result();
    } finally {
      // This ends the script, which must not start the test once the processes have been killed.
      this.#run.found({ checker: 'no-failure', message: 'the run has ended' });
      stopWatching();
      await Promise.all([this.#test?.kill(), ...[...this.#instances.values()].map((one) => one.dispose())]);
      this.#deployment.close();
    }
    // The output is complete only now.
    const trace = result.violation === null ? [] : this.#lastOutput();
    if (!this.#hasStarted && result.verdict === 'violated')
      throw new InvalidOptions([
        `--command: ${result.violation?.message}`,
        ...trace.map((line) => `  ${line}`),
        ...typeScriptHint(`${result.violation?.message} ${trace}`),
      ]);
    return { ...result, trace, ...(this.#test !== null && { testOutput: this.#test.lastLines }) };
  }

  async #script(): Promise<void> {
    const run = this.#run;
    const { test } = this.#options;
    await run.waitForStart();
    run.notes.push(...this.#router.chooseMainGroup());
    if (run.isViolated) return;
    this.#hasStarted = true;
    if (test !== undefined) this.#startTest(test);
    await run.play();
    if (!(await run.until(() => !this.#isTesting, TEST_TIMEOUT_MS)))
      this.#blame(
        this.#test,
        'test',
        `the test still ran ${TEST_TIMEOUT_MS / 1000} s after the instances had recovered`,
      );
    await run.waitUntilReady(this.#scenario.expect.recoveryWithinMs, 'the end of the test');
    await run.compareDigests((group) => this.#router.hasOwnMachine(group));
  }

  /** Waits for the script. Throws as soon as the run is aborted, a program is refused, or the lab fails. */
  async #supervise(script: Promise<void>): Promise<void> {
    const sandbox = this.#sandbox;
    const { signal, onProgress } = this.#options;
    let isOver = false;
    void script
      .catch((error) => sandbox.fail(error))
      .then(() => {
        isOver = true;
      });
    while (!isOver) {
      await new Promise<void>((resolve) => sandbox.schedule(POLL_INTERVAL_MS, resolve));
      signal?.throwIfAborted();
      const { refusal } = this.#deployment;
      if (refusal !== null) throw new InvalidOptions([refusal]);
      if (sandbox.failure !== null) throw sandbox.failure;
      onProgress?.({ virtualMs: sandbox.nowMs(), operations: this.#run.probe.history.operations.length });
    }
  }

  #startTest(command: string): void {
    const run = this.#run;
    const { durationMs, timeline } = this.#scenario;
    const env = this.#deployment.variablesOfTest(durationMs);
    const endsAtMs = this.#sandbox.nowMs() + durationMs;
    this.#test = new ProcessGroup(this.#sandbox, {
      command,
      env,
      logFile: this.#deployment.pathOf('test.log'),
    });
    this.#isTesting = true;
    void this.#test.exited.then((code) => {
      this.#isTesting = false;
      if (code !== 0) this.#blame(this.#test, 'test', `the test exited with code ${code}`);
      if (run.stepsBegun === timeline.length) return;
      const why = `the test ended when only ${run.stepsBegun} of ${timeline.length} faults had begun`;
      const message = `the run is inconclusive: ${why}. Make it run for LAB_DURATION_MS`;
      if (this.#sandbox.nowMs() >= endsAtMs) run.doubt(why);
      else run.found({ checker: vacuousRunChecker, message, undecided: true });
    });
  }

  #createInstance(id: NodeId): CommandInstance {
    const { command, seed, test } = this.#options;
    const note = (text: string): void =>
      void this.#run.notes.push(`${formatMoment(this.#sandbox.nowMs())}  ${id} ${text}`);
    const instance: CommandInstance = new CommandInstance({
      id,
      command,
      seed,
      scenario: this.#scenario,
      deployment: this.#deployment,
      needsPort: test !== undefined,
      observe: (observation, group) => {
        this.#events += 1;
        this.#router.observe(observation, group);
      },
      note,
      onDeath: ({ headline, details }, isExcusedByClosing) => {
        const lastLines = printableLines(details).slice(0, STACK_LINES_MAX);
        const error = printableLines(headline)[0]?.slice(0, HEADLINE_CHARACTERS_MAX);
        if (isExcusedByClosing) note(`died of an uncaught error after SIGTERM: ${error}`);
        else this.#blame({ lastLines }, 'no-failure', `${id} died of an uncaught error: ${error}`);
      },
      onExit: (code) => {
        const when = this.#hasStarted ? 'the first fault' : 'all instances were ready';
        // A deliberate exit during the faults asks the supervisor for a restart.
        if (this.#run.stepsBegun > 0) note(`exited with code ${code}, and was restarted`);
        else this.#blame(instance, 'no-failure', `${id} exited with code ${code} before ${when}`);
      },
    });
    return instance;
  }

  #blame(program: Culprit | null, checker: string, message: string): void {
    if (!this.#run.isViolated) this.#culprit = program;
    this.#run.found({ checker, message });
  }

  #lastOutput(): readonly string[] {
    return (
      this.#culprit?.lastLines ??
      [...this.#instances].flatMap(([id, { lastLines }]) =>
        lastLines.slice(-LINES_PER_INSTANCE).map((line) => `${id}: ${line}`),
      )
    );
  }

  #result(): Omit<RunResult, 'trace'> {
    const { outcome } = this.#run;
    const violation = outcome.violation && discountIfDelayed(outcome.violation, Object.entries(this.#delays));
    const wallMs = Math.round(this.#sandbox.nowMs());
    return {
      ...outcome,
      verdict: verdictOf(violation),
      violation,
      seed: this.#options.seed,
      world: 'processes',
      notExpressed: notExpressed(this.#scenario, []),
      digest: '',
      events: this.#events,
      virtualMs: wallMs,
      wallMs,
    };
  }
}
