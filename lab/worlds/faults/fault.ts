import type { Random } from '../../../src/platform/random.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import { describeFeatureFault } from '../../model/scenario/fault-traits.ts';
import { type ActiveFault, effective, type InjectableFault, skipped, type Targets } from './active-fault.ts';
import { injectClockFault, injectDiskFault, injectStateMachineFault } from './machine.ts';
import { injectNetworkFault, injectPartition } from './network.ts';
import {
  injectClose,
  injectCrash,
  injectPause,
  injectSuspend,
  injectUnmount,
  injectWipe,
} from './process.ts';
import { resolveDisjoint, resolveSelector, selectableIds } from './selectors.ts';
import type { World } from './world.ts';

/**
 * Resolves a fault's selectors (such as `leader` or `minority`) to replica ids. Returns null if a selector
 * refers to the leader and there is none.
 */
export function resolveTargets(fault: InjectableFault, world: World, random: Random): Targets | null {
  if (fault.kind === 'partition' && fault.shape === 'cut-off' && fault.groups !== undefined) {
    const groups = resolveDisjoint(fault.groups, world, random);
    return (
      groups && { on: selectableIds(world).filter((id) => groups.flat().includes(id)), from: null, groups }
    );
  }
  const on = resolveSelector(fault.on, world, random);
  if (on === null) return null;
  const others = 'from' in fault ? (fault.from ?? null) : null;
  if (others === null) return { on, from: null };
  const from = resolveSelector(others, world, random);
  return from === null ? null : { on, from };
}

/** Injects a fault into the target replicas immediately. */
export function injectFault(
  fault: InjectableFault,
  targets: Targets,
  world: World,
  random: Random,
): ActiveFault {
  const { on } = targets;
  switch (fault.kind) {
    case 'partition':
      return injectPartition(fault, targets, world, random);
    case 'network':
      return injectNetworkFault(fault, targets, world);
    case 'disk':
      return injectDiskFault(fault, on, world);
    case 'clock':
      return injectClockFault(fault, on, world);
    case 'crash':
      return injectCrash(fault, on, world);
    case 'close':
      return injectClose(on, world);
    case 'pause':
      return injectPause(on, world);
    case 'suspend':
      return injectSuspend(on, world);
    case 'wipe':
      return injectWipe(fault, on, world);
    case 'unmount':
      return injectUnmount(on, world);
    case 'state-machine':
      return injectStateMachineFault(fault, on, world);
    case 'hand-over':
      return injectTransfer(on, world, fault.on.kind === 'ids');
    default:
      return {
        what: `${describeFeatureFault(fault)} ${on.join(', ')}`,
        ...(world.injectFeatureFault?.(fault, targets) ?? skipped('this run does not support it')),
      };
  }
}

function injectTransfer(on: readonly NodeId[], world: World, isNamed: boolean): ActiveFault {
  const what = `hand-over: to ${on.join(', ')}`;
  const leader = world.leader();
  for (const id of on) world.transferLeadership(id);
  if (leader === null) return { what, ...skipped('there was no leader') };
  // The seed decides who leads. A step that names its replica asks for that leader, and has then reached its goal.
  if (isNamed && on.every((id) => id === leader))
    return { what: `${what}, which leads already`, ...effective() };
  const hasSuccessor = on.some((id) => id !== leader && world.replicas.includes(id));
  return { what, ...(hasSuccessor ? effective() : skipped('the target was the leader, or not a voter')) };
}
