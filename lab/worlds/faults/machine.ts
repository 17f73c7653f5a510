import type { NodeId } from '../../../src/raft/identity.ts';
import { formatDuration } from '../../../src/tooling/durations.ts';
import type {
  DiskFaultSpec,
  Fault,
  RotPlaces,
  RotTarget,
  StateMachineFaultSpec,
} from '../../model/scenario/scenario.ts';
import { type ActiveFault, effective, healAll, skipped, unlessAny } from './active-fault.ts';
import type { Effect } from './effects.ts';
import type { World } from './world.ts';

const NO_COMMAND = 'the state machine received no command';

/**
 * Injects a disk fault: a number of EIO failures, bit rot, or a disk that hangs, is slow or is full until the
 * fault heals.
 */
export function injectDiskFault(fault: DiskFaultSpec, on: readonly NodeId[], world: World): ActiveFault {
  switch (fault.how) {
    case 'fails': {
      const { operation, times } = fault;
      const which = times === 1 ? `next ${operation}` : `next ${times} ${operation}s`;
      return {
        what: `disk: the ${which} of ${on.join(', ')} fails`,
        heal: healAll(on.map((id) => world.machine(id).failDisk(operation, times))),
        whyNoEffect: unlessAny(watch(on, world, `${operation}-failed`, times), `no ${operation} followed`),
      };
    }
    case 'rots': {
      const { what, places } = fault;
      const damaged = on.filter((id) => world.rotDisk(id, what, places));
      const where = EXTENTS[places] ?? `${places} locations in`;
      return {
        what: `disk: ${where} the ${NAMES[what]} of ${on.join(', ')} hit by bit rot`,
        ...(damaged.length > 0 ? effective() : skipped('there was no such data yet')),
      };
    }
    case 'fills': {
      const { bytesLeft } = fault;
      const left = bytesLeft === 0 ? 'is full' : `has ${bytesLeft} bytes left`;
      return {
        what: `disk: ${on.join(', ')} ${left}`,
        heal: healAll(on.map((id) => world.machine(id).fillDisk(bytesLeft))),
        whyNoEffect: unlessAny(watch(on, world, 'disk-full'), 'no replica ran short of space'),
      };
    }
    case 'hangs':
      return {
        what: `disk: ${on.join(', ')} hangs`,
        heal: healAll(on.map((id) => world.machine(id).hangDisk())),
        whyNoEffect: unlessAny(watch(on, world, 'disk-delayed'), 'the disk was not used'),
      };
    case 'slows': {
      const { latency } = fault;
      return {
        what: `disk: ${on.join(', ')} takes ${latency.fromMs}..${latency.toMs} ms`,
        heal: healAll(on.map((id) => world.machine(id).slowDisk(latency))),
        whyNoEffect: unlessAny(watch(on, world, 'disk-delayed'), 'the disk was not used'),
      };
    }
  }
}

const EXTENTS: Readonly<Partial<Record<RotPlaces, string>>> = {
  1: 'one location in',
  all: 'all of',
  'missing-file': 'one file, now missing, of',
  'unreadable-file': 'one file, now unreadable, of',
};

const NAMES: Readonly<Record<RotTarget, string>> = {
  blocks: 'blocks',
  'hard-state': 'hard state',
  'hard-state-copy': 'first copy of the hard state',
  indexes: 'segment indexes',
  identity: 'identity',
  mark: 'mark',
  floor: 'floor',
  snapshots: 'snapshots',
};

/**
 * Makes the replicas' state machines throw a number of times, or hang or run slowly until the fault heals.
 */
export function injectStateMachineFault(
  fault: StateMachineFaultSpec,
  on: readonly NodeId[],
  world: World,
): ActiveFault {
  const prefix = `state machine: ${on.join(', ')}`;
  switch (fault.how) {
    case 'throws': {
      const { times } = fault;
      return {
        what: `${prefix} throws${times === 1 ? '' : ` ${times} times`}`,
        heal: healAll(on.map((id) => world.machine(id).failStateMachine(times))),
        whyNoEffect: unlessAny(watch(on, world, 'apply-failed', times), NO_COMMAND),
      };
    }
    case 'hangs':
      return {
        what: `${prefix} hangs`,
        heal: healAll(on.map((id) => world.machine(id).hangStateMachine())),
        whyNoEffect: unlessAny(watch(on, world, 'apply-delayed'), NO_COMMAND),
      };
    case 'slows': {
      const { latency } = fault;
      return {
        what: `${prefix} takes ${latency.fromMs}..${latency.toMs} ms for each command`,
        heal: healAll(on.map((id) => world.machine(id).slowStateMachine(latency))),
        whyNoEffect: unlessAny(watch(on, world, 'apply-delayed'), NO_COMMAND),
      };
    }
  }
}

/** Shifts the replicas' clocks by an offset and runs them fast or slow. Healing reverts both. */
export function injectClockFault(
  fault: Extract<Fault, { kind: 'clock' }>,
  on: readonly NodeId[],
  world: World,
): ActiveFault {
  const { offsetMs, dateMs = 0, ratePerMille } = fault;
  for (const id of on) world.machine(id).jumpClock(offsetMs, dateMs);
  const restoreRate = healAll(
    ratePerMille === 1000 ? [] : on.map((id) => world.machine(id).setClockRate(ratePerMille)),
  );
  const parts = [
    offsetMs === 0 ? null : `${offsetMs > 0 ? 'forwards' : 'backwards'} by ${Math.abs(offsetMs)} ms`,
    dateMs === 0
      ? null
      : `date ${dateMs > 0 ? 'forwards' : 'backwards'} by ${formatDuration(Math.abs(dateMs))}`,
    ratePerMille === 1000 ? null : `at ${ratePerMille / 1000} of true speed`,
  ].filter((part) => part !== null);
  return {
    what: `clock: ${on.join(', ')} ${parts.join(', ')}`,
    ...effective(() => {
      for (const id of on) world.machine(id).jumpClock(-offsetMs, -dateMs);
      restoreRate();
    }),
  };
}

function watch(on: readonly NodeId[], world: World, effect: Effect, times = 0): (() => boolean)[] {
  return on.map((id) => world.machine(id).effects.watch(effect, times));
}
