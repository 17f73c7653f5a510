import { closeSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { Scenario } from '../../model/scenario/scenario.ts';
import type { Operation } from '../../worlds/workload/history.ts';
import { ownBuild } from '../../worlds/world/processes/builds.ts';
import { ProcessStage } from '../../worlds/world/processes/process-stage.ts';
import { Sandbox } from '../../worlds/world/processes/sandbox.ts';
import { notExpressed } from '../../worlds/world/processes/unsupported-features.ts';
import type { RunResult } from '../../worlds/world/results/run-result.ts';
import { type PlayOptions, ScenarioRun } from '../../worlds/world/scenario-run.ts';
import { features } from '../features/list.ts';

export interface ProcessRunOptions extends PlayOptions {
  /**
   * The seed for random choices. On real processes, timing varies, so two runs with the same seed are similar
   * but never identical.
   */
  readonly seed: number;
  /** Whether to keep the run's directory if the run finds a violation. Default: true. */
  readonly keepOnViolation?: boolean | undefined;
  /**
   * The API URL of a running Toxiproxy server, the TCP proxy that injects network faults. Default: the run
   * starts its own.
   */
  readonly toxiproxy?: string | undefined;
  /**
   * The directories of the Kontiki versions that each replica runs, in order. Each graceful close switches a
   * replica to its next version, as in a rolling upgrade. Default: the current version.
   */
  readonly builds?: ReadonlyMap<NodeId, readonly string[]> | undefined;
}

/** Runs one scenario on real processes, disks and sockets on this host, and checks the result. */
export async function runOnProcesses(scenario: Scenario, options: ProcessRunOptions): Promise<RunResult> {
  const { seed, toxiproxy, builds, keepOnViolation = true } = options;
  const sandbox = await Sandbox.open({ scenario, seed, toxiproxy });
  let isClosed = false;
  try {
    const run = new ScenarioRun(
      scenario,
      options,
      (hooks) =>
        new ProcessStage({
          scenario,
          seed,
          features,
          sandbox,
          buildsOf: (machine) => builds?.get(machine) ?? [ownBuild],
          ...hooks,
        }),
    );
    const { stage } = run;
    try {
      await run.play();
      await sandbox.confirm();
    } finally {
      await stage.end();
    }
    const virtualMs = Math.round(stage.nowMs);
    stage.finalizeViolation();
    const { outcome } = run;
    const keep = keepOnViolation && outcome.violation !== null;
    if (keep) keepHistory(join(sandbox.folder, 'history.json'), stage.clients.history.operations);
    await sandbox.close({ keep });
    isClosed = true;
    return {
      ...outcome,
      seed,
      world: 'processes',
      notExpressed: [...notExpressed(scenario, features), ...checksSkippedForOtherBuilds(builds)],
      kept: keep ? sandbox.folder : null,
      digest: '',
      resources: stage.checker.resources,
      events: stage.checker.events,
      virtualMs,
      wallMs: virtualMs,
      trace: outcome.violation === null ? [] : stage.checker.steps,
    };
  } finally {
    if (!isClosed) await sandbox.close({ keep: false });
  }
}

/**
 * Writes the history of client operations as JSON, one operation at a time, because the history of an
 * overnight run exceeds the maximum string length.
 */
function keepHistory(path: string, operations: readonly Operation[]): void {
  try {
    const file = openSync(path, 'w');
    for (const [at, operation] of operations.entries())
      writeSync(file, `${at === 0 ? '[' : ','}\n${JSON.stringify(operation)}`);
    writeSync(file, operations.length === 0 ? '[]\n' : '\n]\n');
    closeSync(file);
  } catch {
    // Ignore a failure to save the operation history, for example on a full disk, so that the run still
    // returns its result.
  }
}

/**
 * Describes the checks that are skipped for replicas that run a different version of Kontiki than the test
 * runner (see `replicaCheckers`).
 */
function checksSkippedForOtherBuilds(builds: ProcessRunOptions['builds'] = new Map()): string[] {
  const others = [...builds]
    .filter(([, machineBuilds]) => machineBuilds.some((build) => build !== ownBuild))
    .map(([id]) => id);
  return others.length === 0
    ? []
    : [
        `the internal invariants and memory bounds of ${others.join(', ')}: another build represents its state differently`,
      ];
}
