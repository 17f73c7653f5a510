import type { NodeId } from '../../../src/raft/identity.ts';
import type { Fault } from '../../model/scenario/scenario.ts';
import { type ActiveFault, effective, healAll, skipped } from './active-fault.ts';
import type { World } from './world.ts';

/**
 * Injects a crash: kills the target replicas' processes, with or without a power loss. They restart when the
 * fault ends.
 */
export function injectCrash(
  fault: Extract<Fault, { kind: 'crash' }>,
  on: readonly NodeId[],
  world: World,
): ActiveFault {
  const heal = healAll(on.map((id) => world.keepDown(id)));
  for (const id of on) {
    world.crash(id, { power: fault.power });
    if (fault.moves === true) world.move(id);
  }
  const moves = fault.moves === true ? ', to start at another address' : '';
  return { what: `${fault.power ? 'power cut' : 'crash'}: ${on.join(', ')}${moves}`, ...effective(heal) };
}

/**
 * Closes the target replicas gracefully, as for an upgrade, so that their processes exit. They restart when
 * the fault ends.
 */
export function injectClose(on: readonly NodeId[], world: World): ActiveFault {
  const heal = healAll(on.map((id) => world.keepDown(id)));
  for (const id of on) world.close(id);
  return { what: `close: ${on.join(', ')}`, ...effective(heal) };
}

/** Pauses the replicas' processes, as SIGSTOP does. */
export function injectPause(on: readonly NodeId[], world: World): ActiveFault {
  const isAlive = on.some((id) => world.machine(id).livedSince(Number.POSITIVE_INFINITY));
  return {
    what: `pause: ${on.join(', ')}`,
    heal: healAll(on.map((id) => world.machine(id).pause())),
    whyNoEffect: () => (isAlive ? null : 'no process was running'),
  };
}

/** Suspends the replicas' machines, as closing a laptop's lid does. */
export function injectSuspend(on: readonly NodeId[], world: World): ActiveFault {
  return {
    what: `suspend: ${on.join(', ')}`,
    ...effective(healAll(on.map((id) => world.machine(id).suspend()))),
  };
}

/**
 * Kills the target replicas' processes and erases their disks. When the fault ends, they restart with the
 * same bootstrap or join options as before. If the fault sets `joins`, they instead ask the existing members
 * to admit them, and never bootstrap a cluster.
 */
export function injectWipe(
  { joins = false }: Extract<Fault, { kind: 'wipe' }>,
  on: readonly NodeId[],
  world: World,
): ActiveFault {
  const heal = healAll(on.map((id) => world.keepDown(id)));
  const wasUsed = on.some((id) => world.machine(id).livedSince(0));
  for (const id of on) world.wipe(id, { joins });
  return {
    what: `wipe: ${on.join(', ')}${joins ? ', to rejoin as a new server' : ''}`,
    heal,
    whyNoEffect: () => (wasUsed ? null : 'the disk had never been used'),
  };
}

/** Restarts the target replicas without their data directories, as if their volumes had not been mounted. */
export function injectUnmount(on: readonly NodeId[], world: World): ActiveFault {
  const heal = world.unmount?.(on) ?? null;
  const why = 'another unmount was active, or no member would have kept a trace of the cluster';
  return { what: `unmount: ${on.join(', ')}`, ...(heal === null ? skipped(why) : effective(heal)) };
}
