import type { NodeId } from '../../../../src/raft/identity.ts';
import { atLongQueries } from '../../generators/aims.ts';
import type { Feature } from '../contract.ts';
import { withLongQueries } from './generate.ts';
import { LongQueriesStay } from './long-queries-stay.ts';

/** `workload.long-queries`: queries that a client must not resend while their replica is running. */
export const longQueriesFeature: Feature = {
  name: 'long-queries',
  generateLast: withLongQueries,
  isUsed: ({ workload }) => 'long-queries' in workload,
  needs: 'clients',
  focusPerMille: 25,
  aim: atLongQueries,
  situations: {
    'lab/scenarios/features/long-queries/long-queries-stay.js': {
      'a long query runs': 'this.hasExamined = true;',
    },
    'src/client/replica-link.js': {
      'the leader changes while a long query runs': ['if (handler.onSent)', 'handler.isLong'],
      'a connection breaks while a long query runs': 'this.#orphans.push(',
    },
  },
  notOnProcesses: ({ workload }) => ({
    '`workload.long-queries`: no query is declared as long': workload.longQueries !== undefined,
  }),
  simulate: ({ scenario: { workload }, cluster }) =>
    workload.longQueries && {
      drive({ scenario, name }) {
        const isRunning = (id: NodeId): boolean =>
          cluster.machine(id).nodeOf(name)?.status().state === 'running';
        const checker = new LongQueriesStay(scenario, isRunning);
        return {
          checkers: [checker],
          wrapStateMachine(inner, { machine }) {
            checker.declareOn(inner, machine);
            return inner;
          },
          onConnect: (client) => checker.numberReadsOf(client),
        };
      },
    },
};
