import { decodeClientRequest } from '../../src/common/client-protocol/client-request.ts';
import type { NodeId } from '../../src/raft/identity.ts';
import { effective, type FaultHandle, skipped } from '../faults/active-fault.ts';
import type { World } from '../faults/world.ts';
import type { ProgramFaultSpec } from '../scenario/feature-specs.ts';
import type { Boot } from '../world/simulated/service/instance.ts';
import type { AnyRelease } from './application.ts';
import { type Call, groupOf } from './calls.ts';
import type { RunContext } from './run-context.ts';
import { overlay } from './tracing/overlay.ts';
import type { UserProgram } from './user-program.ts';

/** The user's programs in one run, by their ids. */
export interface Programs {
  readonly run: RunContext;
  readonly byId: ReadonlyMap<NodeId, UserProgram>;
}

/** The time between two instances of a rolling deploy, in which both releases serve. */
const DEPLOY_STEP = { fromUs: 1_000_000, toUs: 3_000_000 };

/** Returns a view of a cluster in which a timeline can also inject the faults of the user's programs. */
export function withPrograms(world: World, programs: Programs): World {
  const injectFeatureFault: World['injectFeatureFault'] = (fault, targets) =>
    fault.kind === 'program'
      ? injectProgramFault(fault, programs.byId.get(targets.on[0] as NodeId) as UserProgram, programs)
      : world.injectFeatureFault?.(fault, targets);
  return overlay(world, { injectFeatureFault });
}

function injectProgramFault(fault: ProgramFaultSpec, program: UserProgram, programs: Programs): FaultHandle {
  const { run } = programs;
  const { boot, release } = program.instance;
  const call = run.calls[fault.call ?? -1];
  switch (fault.how) {
    case 'restarts':
      return { ...effective(), ends: roll(program, release, programs) };
    case 'deploys':
      return { ...effective(), ends: roll(program, run.latest as AnyRelease, programs) };
    case 'is-disturbed':
      run.disturbances.set(call as Call, fault.course as NonNullable<typeof fault.course>);
      return effective();
    case 'is-refused':
      return effective(beginOutage(run, call?.destination));
    case 'blocks':
      return boot === null ? skipped('no process was running') : effective(boot.threads.app.holdPaused());
    case 'holds-answers':
      if (boot === null) return skipped('no process was running');
      return effective(
        call?.role === 'write' ? holdAnswersFromCommand(boot, call) : boot.threads.answers.holdPaused(),
      );
  }
}

function beginOutage({ outages }: RunContext, destination: string | undefined): () => void {
  const outage = { destination };
  outages.add(outage);
  return () => outages.delete(outage);
}

/** A write may first need other answers, to connect, to open a session or to read. Without them it would have no effect. */
function holdAnswersFromCommand({ threads }: Boot, call: Call): () => void {
  let release = (): void => void threads.requestListeners.delete(listener);
  const listener = (group: string | undefined, message: Uint8Array): void => {
    if (group !== groupOf(call) || decodeClientRequest(message).request.kind !== 'command') return;
    release();
    release = threads.answers.holdPaused();
  };
  threads.requestListeners.add(listener);
  return () => release();
}

/** Restarts one instance after another with a release. */
async function roll(first: UserProgram, release: AnyRelease, { run, byId }: Programs): Promise<void> {
  const random = run.simulation.random.stream(`deploy from ${run.nowMs}`);
  for (const program of new Set([first, ...run.ids.map((id) => byId.get(id) as UserProgram)])) {
    await program.deploy(release);
    await run.simulation.sleep(random.duration(DEPLOY_STEP));
  }
}
