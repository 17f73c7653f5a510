// A test without `stateMachine` has only workers. Its cluster is built as any other, but no node starts.
import { InvalidOptions } from '../../../src/common/errors.ts';
import type { Scenario, TimelineStep } from '../../model/scenario/scenario.ts';
import { selectsNodes } from '../../model/scenario/values/selectors.ts';
import { faultsOf } from '../search/vocabulary.ts';

const NO_MACHINE = () => ({ apply() {}, query() {}, snapshot: () => new Uint8Array(), restore() {} });
const OPTIONS_OF_NODES = [
  'commands',
  'queries',
  'previous',
  'invariant',
  'model',
  'codec',
  'state',
  'replicas',
  'callers',
  'users',
];
const FAULTS_OF_WORKERS = [
  'partition',
  'network',
  'disk',
  'clock',
  'crash',
  'close',
  'pause',
  'suspend',
  'wipe',
];

export const NEEDS_NODES = 'needs nodes, which start only with the option `stateMachine`';

export const hasNodes = ({ stateMachine }: { readonly stateMachine: unknown }): boolean =>
  stateMachine !== NO_MACHINE;

/** @throws InvalidOptions listing the options that need nodes. */
export function withoutNodes(given: Readonly<Record<string, unknown>>): object {
  const ofWorkers: readonly string[] = faultsOf('peer');
  const ofNodes: readonly string[] = faultsOf('node', 'script', 'worker');
  const faults = Array.isArray(given.faults) ? given.faults : [];
  const { file, timeline = [] }: Partial<Scenario> = Object(given.scenario);
  const problems = [
    ...OPTIONS_OF_NODES.filter((name) => given[name] !== undefined),
    ...faults
      .filter((name) => ofNodes.includes(name) && !ofWorkers.includes(name))
      .map((name) => `faults: '${name}'`),
    ...timeline.filter(needsNodes).map(({ line }) => `scenario: the step at ${file}:${line}`),
  ];
  if (problems.length > 0)
    throw new InvalidOptions([...new Set(problems)].map((what) => `${what} ${NEEDS_NODES}`));
  return { ...given, stateMachine: NO_MACHINE };
}

/** Makes the members of a script's cluster that need nodes throw. */
export function refusingNodes<Cluster extends object>(cluster: Cluster): Cluster {
  for (const name of ['nodes', 'node', 'leader', 'client', 'skip']) {
    const get = (): never => {
      throw new Error(`\`${name}\` ${NEEDS_NODES}`);
    };
    Object.defineProperty(cluster, name, { get, enumerable: false });
  }
  return cluster;
}

export function needsNodes(step: Pick<TimelineStep, 'fault' | 'when'>): boolean {
  return step.when !== undefined || !FAULTS_OF_WORKERS.includes(step.fault.kind) || selectsNodes(step);
}
