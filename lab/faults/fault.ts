import type { Random } from '../../src/doors/random.ts';
import type { World } from '../world/world.ts';
import { strikeClock } from './clock.ts';
import { strikeDisk } from './disk.ts';
import { strikeNetwork } from './network.ts';
import { strikePartition } from './partition.ts';
import { strikeClose, strikeCrash, strikePause, strikeSuspend } from './process.ts';
import { resolveSelector } from './resolve-selector.ts';
import { strikeStateMachine } from './state-machine.ts';
import type { Strike, StrikingFault, Targets } from './strike.ts';
import { strikeWipe } from './wipe.ts';

/**
 * Resolves a fault's selectors to replica ids. Returns null if a selector needs the leader and there is none.
 */
export function resolveTargets(fault: StrikingFault, world: World, random: Random): Targets | null {
  const on = resolveSelector(fault.on, world, random);
  if (on === null) return null;
  const others = 'from' in fault ? (fault.from ?? null) : null;
  if (others === null) return { on, from: null };
  const from = resolveSelector(others, world, random);
  return from === null ? null : { on, from };
}

/** Injects a fault into the target replicas immediately. */
export function strike(fault: StrikingFault, targets: Targets, world: World, random: Random): Strike {
  const { on } = targets;
  switch (fault.kind) {
    case 'partition':
      return strikePartition(fault, targets, world, random);
    case 'network':
      return strikeNetwork(fault, targets, world);
    case 'disk':
      return strikeDisk(fault, on, world);
    case 'clock':
      return strikeClock(fault, on, world);
    case 'crash':
      return strikeCrash(fault, on, world);
    case 'close':
      return strikeClose(on, world);
    case 'pause':
      return strikePause(on, world);
    case 'suspend':
      return strikeSuspend(on, world);
    case 'wipe':
      return strikeWipe(fault, on, world);
    case 'state-machine':
      return strikeStateMachine(fault, on, world);
    case 'hand-over':
      for (const id of on) world.handOver(id);
      return { what: `hand-over: to ${on.join(', ')}`, heal: () => {} };
  }
}
