import { z } from 'zod';
import type { Fault, PartitionShape, Selector } from '../../model/scenario/scenario.ts';
import { triggers } from '../../model/scenario/scenario.ts';
import {
  duration,
  durationRange,
  expecting,
  flag,
  integer,
  keyword,
  offset,
  partitionTarget,
  rate,
  replacements,
  replicaIds,
  section,
  selector,
} from '../../model/scenario/settings.ts';
import { partitionShapes, selectorExpected } from '../../model/scenario/values/selectors.ts';
import { disk } from './disk-settings.ts';
import { withFeatureSettings } from './feature-settings.ts';
import { network } from './network-settings.ts';
import { stateMachine } from './state-machine-settings.ts';

const partitionSettings = section({
  on: selector.optional(),
  from: selector
    .optional()
    .describe('The replicas from which the selected replicas are cut off. Default: all others.'),
  direction: keyword(['both', 'outgoing', 'incoming'])
    .optional()
    .describe(
      'Which messages of the selected replicas are dropped: both directions (the default), outgoing only, or incoming only.',
    ),
  shape: keyword(partitionShapes)
    .optional()
    .describe(
      '`bridge`: two halves that cannot reach each other, and one replica (`on`; random by default) that reaches both. ' +
        '`ring`: each replica reaches only its two neighbours. Without a shape, `on` is cut off.',
    ),
  flap: durationRange()
    .optional()
    .describe(
      'The links alternate between down and up, and each period is sampled from this range. Default: they stay down until the fault ends.',
    ),
})
  .refine(({ on, shape }) => on !== undefined || shape !== undefined, expecting(selectorExpected, 'on'))
  .refine(
    ({ on, shape }) => on === undefined || shape !== 'ring',
    expecting('no `on`: a ring affects all replicas equally', 'on'),
  )
  .refine(
    ({ from, shape }) => from === undefined || shape === undefined,
    expecting('no `from`: the shape determines which replicas are connected', 'from'),
  )
  .refine(
    ({ direction, shape }) => direction === undefined || shape === undefined,
    expecting('no `direction`: a shape cuts links in both directions', 'direction'),
  )
  .meta({ anyOf: [{ required: ['on'] }, { required: ['shape'] }] });

const partition = z
  .union([partitionTarget.transform(partitionOfShorthand), partitionSettings.transform(partitionOf)], {
    error: 'a selector such as leader, a shape such as bridge, or a mapping with `on` or `shape`',
  })
  .describe(
    'Partitions the network: cuts the selected replicas off from some or all others, or cuts links to form a shape. `all` cuts every replica off from every other, and `[[n1, n2], [n3], [n4]]` lists the sides.',
  );

type PartitionSettings = z.output<typeof partitionSettings>;

function partitionOfShorthand(target: z.output<typeof partitionTarget>): Fault {
  if (typeof target === 'string') return partitionOf({ shape: target });
  if (target.kind !== 'groups') return partitionOf({ on: target });
  const { on, groups } = target;
  return {
    kind: 'partition',
    shape: 'cut-off',
    on,
    from: null,
    direction: 'both',
    groups,
  };
}

function partitionOf({ flap, ...shape }: PartitionSettings): Fault {
  return { kind: 'partition', ...shapeOf(shape), ...(flap === undefined ? {} : { flap }) };
}

function shapeOf({ on, from, direction, shape }: PartitionSettings): PartitionShape {
  if (shape === 'ring') return { shape, on: { kind: 'all' } };
  if (shape === 'bridge') return { shape, on: on ?? { kind: 'random', count: 1 } };
  // A partition without a shape must have `on`, which the schema has already checked. The fallback below only
  // satisfies the type checker.
  return {
    shape: 'cut-off',
    on: on ?? { kind: 'all' },
    // `all` leaves no other side, so it can only mean that the replicas are cut off from each other.
    from: from ?? (on?.kind === 'all' ? on : null),
    direction: direction ?? 'both',
  };
}

/** Runs start in 2026, so a step back of this length still gives a date after 1970. */
const DATE_STEP_MS_MAX = 20_000 * 86_400_000;

const clock = section({
  on: selector,
  offset: offset()
    .optional()
    .describe(
      'How far the wall clock and the monotonic clock jump. They jump back when the fault ends. The monotonic clock never goes back by more than 5 s at once.',
    ),
  date: offset(DATE_STEP_MS_MAX)
    .optional()
    .describe(
      'How far the wall clock alone jumps, as after a step by NTP or a boot with a dead battery: at most 20000d in either direction. It jumps back when the fault ends.',
    ),
  rate: rate().optional().describe('The speed of the clocks relative to true time; 1.0 is accurate.'),
})
  .refine(
    (fault) => (fault.offset ?? 0) !== 0 || (fault.date ?? 0) !== 0 || (fault.rate ?? 1000) !== 1000,
    expecting('an offset or a date other than 0ms, or a rate other than 1.0'),
  )
  .transform(
    (fault): Fault => ({
      kind: 'clock',
      on: fault.on,
      offsetMs: fault.offset ?? 0,
      ...(fault.date ? { dateMs: fault.date } : {}),
      ratePerMille: fault.rate ?? 1000,
    }),
  )
  .describe('Shifts the clocks of the selected replicas, or makes them run too fast or too slow.');

const crash = withSelectorShorthand(
  section({
    on: selector,
    power: flag().default(false).describe('Simulate power loss: unsynced writes are lost or torn.'),
    moves: flag().default(false).describe('The replica restarts at a new, previously unused address.'),
  }),
  { power: false, moves: false },
)
  .transform(({ moves, ...fault }): Fault => ({ kind: 'crash', ...fault, ...(moves ? { moves } : {}) }))
  .describe('Kills the process. It restarts when the fault ends.');

const close = faultWithoutSettings('close').describe(
  'Closes the replica gracefully, as for an upgrade, and requires its process to exit. It restarts when the fault ends.',
);

const pause = faultWithoutSettings('pause').describe('Pauses the process, as SIGSTOP does.');

const suspend = faultWithoutSettings('suspend').describe(
  'Suspends the machine: its monotonic clock stops, and its wall clock jumps forward when the fault ends.',
);

const wipe = withSelectorShorthand(
  section({
    on: selector,
    joins: flag()
      .default(false)
      .describe(
        'The replica restarts with `join` set to the current members, instead of its original options.',
      ),
  }),
  { joins: false },
)
  .transform(({ joins, ...fault }): Fault => ({ kind: 'wipe', ...fault, ...(joins ? { joins } : {}) }))
  .describe(
    'Kills the process and erases its disk. It restarts with its original options when the fault ends.',
  );

const unmount = faultWithoutSettings('unmount').describe(
  'Restarts the process with an empty data directory, and leaves its stored state. When the fault ends, the old directory comes ' +
    'back, unless the others have begun to readmit the replica. More than a minority needs `cluster.persistence`.',
);

const transferLeadership = faultWithoutSettings('hand-over').describe(
  'Asks the leader to transfer leadership to the selected replica. The leader may refuse. A replica that is named by its id may lead already. This fault ends by itself, so it takes no `for`.',
);

const membershipKinds = ['add', 'add-learners', 'promote', 'demote', 'remove', 'replace', 'update'] as const;

const membership = section({
  add: replicaIds().optional().describe('Machines to add as voters. Spares are started at this point.'),
  'add-learners': replicaIds()
    .optional()
    .describe('Machines to add as learners. Spares are started at this point.'),
  promote: replicaIds().optional().describe('Learners to promote to voters.'),
  demote: selector.optional().describe('Voters to demote to learners.'),
  remove: selector.optional().describe('Members to remove.'),
  replace: replacements()
    .optional()
    .describe('Members to remove, each mapped to the machine that replaces it.'),
  update: selector.optional().describe('Members whose metadata is updated.'),
  any: integer(1, 10)
    .optional()
    .describe(
      'Instead of the settings above, make this many random steps in one change, chosen from those valid at the time. At least three ' +
        'voters remain, or all of them if there are fewer.',
    ),
})
  .refine(
    (change) => change.any !== undefined || membershipKinds.some((kind) => change[kind] !== undefined),
    expecting(`at least one of ${membershipKinds.join(', ')}, any`),
  )
  .refine(
    (change) => change.any === undefined || membershipKinds.every((kind) => change[kind] === undefined),
    expecting(`no \`any\` together with ${membershipKinds.join(', ')}`, 'any'),
  )
  .transform(
    (change): Fault => ({
      kind: 'membership',
      add: change.add ?? [],
      addLearners: change['add-learners'] ?? [],
      promote: change.promote ?? [],
      demote: change.demote ?? null,
      remove: change.remove ?? null,
      replace: change.replace ?? [],
      ...(change.any === undefined ? {} : { any: change.any }),
      ...(change.update === undefined ? {} : { update: change.update }),
    }),
  )
  .describe(
    'Requests one membership change and, as an operator would, retries until it completes. Changes run one at a time. ' +
      'Parts that are no longer valid by then are skipped. This fault ends by itself, so it takes no `for`.',
  );

const featureFaults = withFeatureSettings('timeline', {});

/**
 * The YAML keys that choose the kind of fault in a timeline step, as listed in error messages and in the
 * scenario reference.
 */
export const faultKeys = [
  'partition',
  'network',
  'disk',
  'clock',
  'crash',
  'close',
  'pause',
  'suspend',
  'wipe',
  'unmount',
  'state-machine',
  'transfer-leadership',
  'membership',
  ...Object.keys(featureFaults),
];

/**
 * The schema of one step (one fault) of a scenario's timeline. The result lacks the step's line number in the
 * file, which `parseScenario` adds afterwards.
 */
export const step = section({
  at: duration({ positive: false }).describe(
    'When the fault starts, measured from the election of the first leader.',
  ),
  for: duration({ positive: true })
    .optional()
    .describe(
      'How long the fault lasts. Default: until the end of the run, unless the fault ends by itself.',
    ),
  every: duration({ positive: true })
    .optional()
    .describe('The interval between the starts of a repeated fault. Requires `times`.'),
  times: integer(2, 10_000).optional().describe('How many times the fault is injected. Requires `every`.'),
  when: keyword(triggers)
    .optional()
    .describe(
      'From `at` on, wait for this event on any replica before injecting the fault. The selector `it` means that replica. Each event triggers one fault.',
    ),
  burst: integer(1, 10_000)
    .optional()
    .describe('Send this many writes to the leader at once, up to 5 ms before the fault is injected.'),
  partition: partition.optional(),
  network: network.optional(),
  disk: disk.optional(),
  clock: clock.optional(),
  crash: crash.optional(),
  close: close.optional(),
  pause: pause.optional(),
  suspend: suspend.optional(),
  wipe: wipe.optional(),
  unmount: unmount.optional(),
  'state-machine': stateMachine.optional(),
  'transfer-leadership': transferLeadership.optional(),
  membership: membership.optional(),
  ...featureFaults,
})
  .refine((item) => faultsOf(item).length === 1, expecting(`exactly one fault: ${faultKeys.join(', ')}`))
  .refine(
    ({ every, times }) => every === undefined || times !== undefined,
    expecting('`times` together with `every`', 'every'),
  )
  .refine(
    ({ every, times }) => times === undefined || every !== undefined,
    expecting('`every` together with `times`', 'times'),
  )
  .transform((item) => {
    const [fault] = faultsOf(item);
    // A timeline step without a fault is invalid, and the `refine` above has already reported it.
    if (fault === undefined) return z.NEVER;
    const { at: atMs, for: forMs = null, every: everyMs = 0, times = 1, burst, when } = item;
    return {
      atMs,
      forMs,
      everyMs,
      times,
      ...(burst === undefined ? {} : { burst }),
      ...(when === undefined ? {} : { when }),
      fault,
    };
  })
  .meta({ oneOf: faultKeys.map((key) => ({ required: [key] })) });

function faultsOf(item: Readonly<Record<string, unknown>>): Fault[] {
  return faultKeys.map((key) => item[key] as Fault | undefined).filter((fault) => fault !== undefined);
}

/**
 * Extends a fault's schema with a shorthand that gives only the target replicas and leaves the other settings
 * at their defaults: `crash: leader` means `crash: {on: leader}`.
 */
function withSelectorShorthand<Full extends z.ZodType<{ on: Selector }>, Defaults extends object>(
  full: Full,
  defaults: Defaults,
) {
  const short = selector.transform((on) => ({ on, ...defaults }));
  return z.union([short, full], { error: 'a selector such as leader, or a mapping with `on`' });
}

/** The schema of a fault whose only setting is `on`, the replicas to inject it into. */
function faultWithoutSettings(kind: 'close' | 'pause' | 'suspend' | 'unmount' | 'hand-over') {
  return withSelectorShorthand(section({ on: selector }), {}).transform(
    (fault): Fault => ({ kind, ...fault }),
  );
}
