import type { DefinitionStatus, NodeStatus } from '../../common/status/node-status.ts';
import { WITHHELD } from '../../common/status/withheld.ts';

/** Returns the status for the grant `admin:status`. The ids of tasks and timers are the application's data, and its errors may quote more. */
export function monitoredStatus(status: NodeStatus): NodeStatus {
  const { definition, versions } = status;
  const failedTrial = versions.failedTrial && {
    ...versions.failedTrial,
    message: `the migration to version ${versions.failedTrial.version} has failed: ${WITHHELD}`,
  };
  return {
    ...status,
    versions: { ...versions, ...(failedTrial && { failedTrial }) },
    ...(definition && { definition: withoutExamples(definition) }),
  };
}

function withoutExamples(definition: DefinitionStatus): DefinitionStatus {
  const queues = definition.queues?.map((queue) =>
    queue.deadExample === undefined ? queue : { ...queue, deadExample: { id: WITHHELD, error: WITHHELD } },
  );
  const timers = definition.failingTimers;
  const failingTimers = timers && {
    ...timers,
    example: {
      ...timers.example,
      name: timers.example.name.replace(/(?<=:).*/s, WITHHELD),
      message: WITHHELD,
    },
  };
  return { ...definition, ...(queues && { queues }), ...(failingTimers && { failingTimers }) };
}
