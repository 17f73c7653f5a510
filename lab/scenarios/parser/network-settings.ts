import { z } from 'zod';
import type { Fault, LinkSpec } from '../../model/scenario/scenario.ts';
import {
  bandwidth,
  durationRange,
  expecting,
  keyword,
  percentage,
  replicaIds,
  section,
  selector,
} from '../../model/scenario/settings.ts';

/** The settings that the fault `network` and the items of `network.links` share. */
const conditions = {
  direction: keyword(['both', 'outgoing', 'incoming'])
    .optional()
    .describe(
      'Which messages of `on` are affected: both directions (the default), outgoing only, or incoming only.',
    ),
  latency: durationRange().optional().describe('The one-way latency, sampled for each message.'),
  loss: percentage().optional().describe('The percentage of messages that are dropped.'),
  duplicate: percentage().optional().describe('The percentage of messages that are duplicated.'),
  bandwidth: bandwidth().optional().describe('The bandwidth of each link, such as `100Mbps` or `2MiB/s`.'),
};

type Conditions = z.output<ReturnType<typeof section<typeof conditions>>>;

const hasCondition = ({ latency, loss, duplicate, bandwidth }: Conditions): boolean =>
  [latency, loss, duplicate, bandwidth].some((one) => one !== undefined);
const conditionExpected = expecting('at least one of latency, loss, duplicate and bandwidth');

function conditionsOf({
  direction = 'both',
  latency,
  loss,
  duplicate,
  bandwidth,
}: Conditions): Omit<LinkSpec, 'on' | 'from'> {
  return {
    ...(direction === 'both' ? {} : { direction }),
    latency: latency ?? null,
    lossPerMille: loss ?? null,
    duplicatePerMille: duplicate ?? null,
    ...(bandwidth === undefined ? {} : { bytesPerSecond: bandwidth }),
  };
}

/** The schema of the fault `network`. */
export const network = section({
  on: selector,
  from: selector
    .optional()
    .describe(
      'Affect only the links between these replicas and those in `on`, as between two sites. Default: all links of `on`.',
    ),
  ...conditions,
})
  .refine(hasCondition, conditionExpected)
  .transform(
    ({ on, from, ...given }): Fault => ({
      kind: 'network',
      on,
      ...(from === undefined ? {} : { from }),
      ...conditionsOf(given),
    }),
  )
  .describe(
    'Degrades the links to and from the selected replicas. Omitted settings keep their current values.',
  );

const link = section({
  on: replicaIds().describe('The machines at one end. The cluster need not have them all.'),
  from: replicaIds().optional().describe('The machines at the other end. Default: all others.'),
  ...conditions,
})
  .refine(hasCondition, conditionExpected)
  .refine(
    ({ on, from }) => !(on?.length === 1 && from?.length === 1 && on[0] === from[0]),
    expecting('a replica other than `on`: a replica has no link to itself', 'from'),
  )
  .transform(({ on, from = null, ...given }): LinkSpec => ({ on, from, ...conditionsOf(given) }));

/** The schema of `network.links`. */
export const links = z
  .array(link, { error: 'a list of links, such as [{on: n1, from: [n2, n3], latency: 35ms}]' })
  .optional()
  .describe(
    'The links that differ from the other settings of `network`, such as measured latencies between regions. Later items win, and a fault that ends returns to them.',
  );
