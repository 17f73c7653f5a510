import type { Fault } from '../../model/scenario/scenario.ts';
import { durationRange, expecting, flag, integer, section, selector } from '../../model/scenario/settings.ts';

const failureModes = ['hang', 'latency', 'throw'] as const;

/**
 * The schema of a state machine fault. Each fault has exactly one failure mode; to combine two, use two
 * timeline steps.
 */
export const stateMachine = section({
  on: selector,
  hang: flag().optional().describe('No command finishes applying until the fault ends.'),
  latency: durationRange()
    .optional()
    .describe('The time that each command takes to apply until the fault ends.'),
  throw: integer(1, 1000)
    .optional()
    .describe(
      'The state machine throws on this many of the next commands. Each time, the replica stops and its process restarts. This fault ends by itself, so it takes no `for`.',
    ),
})
  .refine(
    (fault) => failureModes.filter((one) => fault[one] !== undefined).length === 1,
    expecting(`exactly one of ${failureModes.join(', ')}`),
  )
  .refine(({ hang }) => hang !== false, expecting('true', 'hang'))
  .transform(({ on, latency, throw: times }): Fault => {
    const kind = 'state-machine';
    if (times !== undefined) return { kind, on, how: 'throws', times };
    return latency === undefined ? { kind, on, how: 'hangs' } : { kind, on, how: 'slows', latency };
  })
  .meta({ oneOf: failureModes.map((one) => ({ required: [one] })) })
  .describe('Makes the state machines of the selected replicas hang, slow down, or throw.');
