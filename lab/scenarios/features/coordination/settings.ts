import { duration, flag, integer, percentage, section, size } from '../../../model/scenario/settings.ts';

const settings = section({
  clients: integer(0, 100).default(2).describe('The number of participants that run in external clients.'),
  members: integer(0, 100).default(1).describe('The number of participants that run inside random members.'),
  ttl: duration({ positive: true, least: '100ms' })
    .prefault('1s')
    .describe('The time to live of the leases.'),
  drift: percentage()
    .prefault('5%')
    .refine((perMille) => perMille <= 250, { error: 'a percentage of at most 25%' })
    .describe(
      'The `clockDriftMaxRatio` of the coordinators. The clocks of external clients run this much too fast or too slow.',
    ),
  'history-revisions': integer(1, 1_000_000).default(10_000).describe('The option `historyRevisions`.'),
  'watchers-max': integer(1, 1_000_000)
    .default(10_000)
    .describe('The option `watchersMax`. A participant tries to keep four watchers open.'),
  'entry-work-max': integer(1, 1_000_000)
    .optional()
    .describe(
      'The setting `entryWorkMax`. With a small one, timers finish the removal of leases and the grants of locks.',
    ),
  'value-size': size()
    .prefault('0B')
    .describe('The padding of the written values. With large values, a slow watcher runs out of credit.'),
  'bulk-writers': integer(0, 1000)
    .default(0)
    .describe('The number of loops that write without a pause while a participant holds a lock.'),
  'unreliable-answers': percentage()
    .optional()
    .describe(
      'The share of the answers to a coordinator that are lost, or late by up to one and a half times `ttl`.',
    ),
  model: section({
    large: flag().default(false).describe('Whether some calls have sizes around the internal thresholds.'),
  })
    .optional()
    .describe(
      'The participants instead draw calls from the whole API, and compare each answer with a model.',
    ),
  jobs: integer(1, 100)
    .optional()
    .describe('The number of instances that share a scheduled job. A further one has a wrong date.'),
}).transform((given) => ({
  clients: given.clients,
  members: given.members,
  ttlMs: given.ttl,
  driftPerMille: given.drift,
  historyRevisions: given['history-revisions'],
  watchersMax: given['watchers-max'],
  valueBytes: given['value-size'],
  bulkWriters: given['bulk-writers'],
  ...(given['entry-work-max'] === undefined ? {} : { entryWorkMax: given['entry-work-max'] }),
  ...(given.model && { model: given.model }),
  ...(given['unreliable-answers'] ? { unreliablePerMille: given['unreliable-answers'] } : {}),
  ...(given.jobs === undefined ? {} : { jobs: given.jobs }),
}));

/** The schema of `workload.coordination`. */
export const coordination = settings
  .optional()
  .describe(
    'Runs `kontiki/coordination` in the first group, beside the key-value workload. Participants take locks, campaign, write and watch, and are paused for longer than their leases.',
  );
