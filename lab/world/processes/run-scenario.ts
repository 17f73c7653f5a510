import { closeSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { RunResult } from '../../report/run-result.ts';
import type { Scenario } from '../../scenario/scenario.ts';
import type { Operation } from '../../workload/history.ts';
import { type PlayOptions, ScenarioRun } from '../scenario-run.ts';
import { notExpressed } from './not-expressed.ts';
import { ownBuild } from './own-build.ts';
import { Place } from './place.ts';
import { ProcessStage } from './process-stage.ts';

export interface ProcessRunOptions extends PlayOptions {
  /** The seed for random choices. Two runs with the same seed are similar but never identical. */
  readonly seed: number;
  /** Whether to keep the run's directory if the run finds a violation. Default: true. */
  readonly keeps?: boolean | undefined;
  /** The API URL of a running Toxiproxy server. Default: the run starts its own. */
  readonly toxiproxy?: string | undefined;
  /**
   * The directories of the builds that each replica runs. A replica moves on to the next build each time it
   * is closed. Default: the current build.
   */
  readonly builds?: ReadonlyMap<NodeId, readonly string[]> | undefined;
}

/** Runs one scenario on real processes, disks and sockets on this host, and checks the result. */
export async function runOnProcesses(scenario: Scenario, options: ProcessRunOptions): Promise<RunResult> {
  const { seed, toxiproxy, builds, keeps = true } = options;
  const place = await Place.open({ scenario, seed, toxiproxy });
  let isOver = false;
  try {
    const run = new ScenarioRun(
      scenario,
      options,
      (hooks) =>
        new ProcessStage({
          scenario,
          seed,
          place,
          buildsOf: (machine) => builds?.get(machine) ?? [ownBuild],
          ...hooks,
        }),
    );
    const { stage } = run;
    try {
      await run.play();
      await place.confirm();
    } finally {
      await stage.end();
    }
    const virtualMs = Math.round(stage.nowMs);
    stage.settle();
    const { outcome } = run;
    const keep = keeps && outcome.violation !== null;
    if (keep) keepHistory(join(place.folder, 'history.json'), stage.clients.history.operations);
    await place.close({ keep });
    isOver = true;
    return {
      ...outcome,
      seed,
      world: 'processes',
      notExpressed: [...notExpressed(scenario), ...othersAccounts(builds)],
      kept: keep ? place.folder : null,
      digest: '',
      resources: stage.judge.resources,
      events: stage.judge.events,
      virtualMs,
      wallMs: virtualMs,
      trace: outcome.violation === null ? [] : stage.judge.steps,
    };
  } finally {
    if (!isOver) await place.close({ keep: false });
  }
}

/**
 * Writes the history as JSON, one operation at a time: the history of an overnight run exceeds the maximum
 * string length.
 */
function keepHistory(path: string, operations: readonly Operation[]): void {
  try {
    const file = openSync(path, 'w');
    for (const [at, operation] of operations.entries())
      writeSync(file, `${at === 0 ? '[' : ','}\n${JSON.stringify(operation)}`);
    writeSync(file, operations.length === 0 ? '[]\n' : '\n]\n');
    closeSync(file);
  } catch {
    // If the disk is full, lose the history but still return the verdict.
  }
}

/** Describes the checks that are skipped for replicas that run another build (see `replicaCheckers`). */
function othersAccounts(builds: ProcessRunOptions['builds'] = new Map()): string[] {
  const others = [...builds].filter(([, own]) => own.some((build) => build !== ownBuild)).map(([id]) => id);
  return others.length === 0
    ? []
    : [
        `the internal invariants and memory bounds of ${others.join(', ')}: another build represents its state differently`,
      ];
}
