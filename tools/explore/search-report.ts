import {
  type BudgetedAction,
  budgetNames,
  budgetOf,
  replicasOf,
  type Scope,
} from '../../lab/kontiki-tests/explore/scope.ts';
import type { Search } from '../../lab/kontiki-tests/explore/search.ts';
import { formatCount, formatCounted, formatWall } from '../../src/tooling/quantities.ts';

/** Why a search ended before it had checked every execution. */
export type Stop = 'time limit' | 'state limit' | 'memory limit' | 'interruption';

/** Describes a scope with all of its bounds, including the budgets that are 0. */
export function describeScope(scope: Scope): string {
  const { name, description, budgets, actors = {}, slowDisks = [], lost = [], options } = scope;
  const allowed = budgetNames
    .filter((budget) => (budgets[budget] ?? 0) > 0 && budget !== 'messages')
    .map((budget) => {
      const on = Object.entries(actors).find(
        ([action]) => budgetOf[action as BudgetedAction] === budget,
      )?.[1];
      return `${budget}=${budgets[budget]}${on === undefined ? '' : ` (on ${on.join(' ')})`}`;
    });
  const none = budgetNames.filter((budget) => (budgets[budget] ?? 0) === 0 && budget !== 'messages');
  const changed = Object.entries(options).map(([option, value]) => `${option}=${value}`);
  return [
    `${name}: ${description}\n`,
    row('replicas', `${replicasOf(scope).join(' ')}; slow disks: ${slowDisks.join(' ') || 'none'}`),
    row('options', changed.join(', ') || 'the defaults'),
    row('budgets', allowed.join(', ') || 'none'),
    row('no budget', none.join(', ') || 'none'),
    row('network', `messages=${budgets.messages ?? 0} in flight, in any order; any can be lost`),
    lost.length === 0
      ? ''
      : row('always lost', `messages that match ${lost.map((part) => `"${part}"`).join(' or ')}`),
  ].join('');
}

export function describeProgress(name: string, { states, waiting, depth }: Search): string {
  return `${name}: depth ${depth}, ${formatCount(states)} states, ${formatCount(waiting)} waiting`;
}

/** Describes how a search ended, and the milestones that it reached. */
export function describeResult(search: Search, stop: Stop | null, wallMs: number): string {
  const { states, depth, counterexample, reached, missed, waiting, model } = search;
  const coreSteps = model.replicas.reduce((sum, { transitions }) => sum + transitions, 0);
  const counts = `${formatCounted(states, 'state')}, depth ${depth}, ${formatCounted(coreSteps, 'distinct core step')}, ${formatWall(wallMs)}`;
  if (counterexample !== null) {
    const { checker, steps } = counterexample;
    return (
      row('searched', counts) +
      row('VIOLATION', `of ${checker}, after ${formatCounted(steps.length, 'step')}:`)
    );
  }
  const verdict =
    stop !== null
      ? row(
          'UNFINISHED',
          `stopped by the ${stop} with ${formatCounted(waiting, 'state')} waiting. No execution of up to ${formatCounted(depth, 'step')} has a violation; longer ones may.`,
        )
      : missed.length > 0
        ? row(
            'FAILED',
            `the search finished without a violation, but missed ${formatCounted(missed.length, 'milestone')}`,
          )
        : row('passed', 'the search finished, and no execution within these bounds has a violation');
  return [
    ...[...reached].map(([name, steps]) => row('reached', `${name} (${formatCounted(steps, 'step')})`)),
    ...missed.map((name) => row('not reached', name)),
    row('searched', counts),
    verdict,
  ].join('');
}

export function row(label: string, text: string): string {
  return `  ${label.padEnd(12)}${text}\n`;
}
