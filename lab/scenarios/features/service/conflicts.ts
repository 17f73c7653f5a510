import { idsUpTo } from '../../../model/scenario/checks/membership-checks.ts';
import type { Contradiction, PartialScenario } from '../../../model/scenario/checks/partial-scenario.ts';
import type { Fault } from '../../../model/scenario/scenario.ts';
import { groupsIn } from '../../../model/scenario/values/selectors.ts';
import { steps } from './settings.ts';

type Paths = Contradiction['path'][];

/** These settings and steps concern only the key-value cluster. */
const OF_KV_CLUSTER = ['hooks', 'persistence'];
const OF_KV_FAILOVER = ['cuts-reported', 'disabled', 'without-leases'];
const OF_KV_WORKLOAD = [
  'calls',
  'coordination',
  'definition',
  'placement',
  'sessions',
  'outside',
  'local-reads',
  'long-queries',
  'reads',
];

export function findConflicts({
  written,
  timeline,
  replicas,
  spares,
  expect,
  isForProgram,
}: PartialScenario): Contradiction[] {
  const faults = (isMeant: (fault: Fault) => boolean): Paths =>
    timeline.filter(({ step }) => isMeant(step.fault)).map(({ faultPath }) => faultPath);
  const settings = (part: keyof typeof written, keys: readonly string[]): Paths =>
    keys.filter((key) => written[part][key] !== undefined).map((key) => [part, key]);
  const refuse = (expected: string, ...paths: Paths[]): Contradiction[] =>
    paths.flat().map((path) => ({ path, expected }));
  const namedGroups = (fault: Fault): string[] => (isForProgram ? [] : groupsIn({ fault }));
  if (written.workload.service === undefined)
    return [
      ...refuse(
        'this only with `workload.service`',
        faults((fault) => fault.kind in steps),
      ),
      ...refuse(
        'this only with `workload.service`, or when `--app` or `--command` runs your program',
        faults((fault) => !(fault.kind in steps) && namedGroups(fault).length > 0),
      ),
    ];

  const service = Object(written.workload.service);
  const ofService = (...keys: string[]): Paths =>
    keys.filter((key) => service[key]).map((key) => ['workload', 'service', key]);
  const { alone, sql = true, machine, load, 'clients-on': clientsOn = [] } = service;
  const has = new Map<string, unknown>(
    Object.entries({ default: true, sql, machine: machine || service.definition }),
  );
  const isMachine = (id: unknown): boolean =>
    replicas === null ||
    spares === null ||
    idsUpTo(replicas + spares).includes(String(id).trim().toLowerCase());
  const always = [
    ...refuse(
      'this only with `workload.service.definition`',
      service.definition ? [] : ofService('replicate', 'watches'),
    ),
    ...refuse(
      "this only without `workload.service.heap`, because the ledger's model has no shortages",
      service.heap ? ofService('replicate', 'watches') : [],
    ),
    ...refuse(
      'this only with `workload.service.load`',
      faults(({ kind }) => kind === 'surge' && !load),
    ),
    ...refuse(
      'this only with `workload.service.sql`',
      sql ? [] : ofService('load', 'disks', 'shared-commits'),
    ),
    ...refuse(
      'this only without `workload.service.disks`, which its keys would fill',
      service.disks ? ofService('heap') : [],
    ),
    ...refuse(
      'this only without `workload.service`',
      settings('cluster', ['groups']),
      faults(({ kind }) => kind === 'drill'),
    ),
    ...refuse(
      'the leader of a group that the service has',
      faults((fault) => namedGroups(fault).some((group) => !has.get(group))),
    ),
    ...refuse(
      'replicas or spares of the cluster',
      [clientsOn].flat().every(isMachine) ? [] : [['workload', 'service', 'clients-on']],
    ),
  ];
  if (alone !== true)
    return [
      ...always,
      ...refuse(
        'this only without `workload.service`, or with its setting `alone`',
        settings('cluster', ['spares']),
        settings('network', ['tcp']),
        faults(({ kind }) => kind === 'membership'),
      ),
    ];
  return [
    ...always,
    ...refuse(
      'this only without `workload.service.alone`',
      settings('cluster', OF_KV_CLUSTER),
      OF_KV_FAILOVER.filter((key) => key in Object(written.cluster.failover)).map((key) => [
        'cluster',
        'failover',
        key,
      ]),
      settings('workload', OF_KV_WORKLOAD),
      Object(written.network.tcp)['stalled-clients'] ? [['network', 'tcp', 'stalled-clients']] : [],
      expect?.telemetry ? [['expect', 'telemetry']] : [],
      faults(
        (fault) =>
          (fault.kind === 'crash' && fault.moves === true) ||
          (fault.kind === 'wipe' && fault.joins === true) ||
          ['upgrade', 'consistency'].includes(fault.kind),
      ),
    ),
    ...refuse(
      'this only with `workload.service.machine`',
      machine ? [] : settings('cluster', ['apply-latency']),
      faults(({ kind }) => kind === 'state-machine' && !machine),
    ),
  ];
}
