import type { NodeId } from '../../../src/raft/identity.ts';
import { hasTrueClocks } from '../../model/scenario/fault-traits.ts';
import type { Scenario } from '../../model/scenario/scenario.ts';
import type { Checker } from './checker.ts';
import { MessageSizes } from './raft/message-sizes.ts';
import { MessagesHandled } from './raft/messages-handled.ts';
import { TimersFire } from './raft/timers-fire.ts';
import type { ReportingNode } from './reports/node-ledger.ts';
import { ReportsAgree } from './reports/reports-agree.ts';

/**
 * Creates the checkers for bugs that leave a cluster safe and live, but make it slow or wasteful, or mislead its
 * operator. They need the simulator's exact time and its access to the nodes.
 */
export function conductCheckers(
  scenario: Scenario,
  nodeOf: (machine: NodeId) => ReportingNode | null,
): Checker[] {
  return [
    new MessagesHandled(),
    new MessageSizes(),
    ...(hasTrueClocks(scenario) ? [new TimersFire()] : []),
    new ReportsAgree(nodeOf),
  ];
}
