import { z } from 'zod';
import { callKinds } from '../../../model/scenario/feature-specs.ts';
import { flag, integer, keyword, section } from '../../../model/scenario/settings.ts';

/** The schema of `workload.calls`. */
export const calls = section({
  'per-second': integer(1, 1000).default(5).describe('How many of these calls start each second.'),
  kinds: z
    .array(keyword(callKinds), { error: 'a list of kinds of call' })
    .min(1, { error: 'at least one kind of call' })
    .optional()
    .describe('The kinds of call to choose from. Default: all kinds.'),
  admin: flag()
    .optional()
    .describe(
      'Whether an operator also works through the admin API, and an intruder tries to. Default: false.',
    ),
})
  .transform(({ 'per-second': perSecond, kinds = [...callKinds], ...rest }) => ({
    perSecond,
    kinds,
    ...rest,
  }))
  .optional()
  .describe(
    'Additional calls that cover the rest of the public API, such as `backup` and `stepDown`, each with a check of its outcome. They are made only in the simulator.',
  );
