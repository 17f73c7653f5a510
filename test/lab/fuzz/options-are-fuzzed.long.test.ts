import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { readDocument } from '../../../lab/kontiki-tests/fuzz/candidate.ts';
import { generateScenario } from '../../../lab/kontiki-tests/fuzz/generate-scenario.ts';
import type { Scenario } from '../../../lab/model/scenario/scenario.ts';
import { clientLimits } from '../../../lab/worlds/world/external-client.ts';
import { nodeSettings, snapshotSettings, storageSettings } from '../../../lab/worlds/world/node-settings.ts';
import { SimulatedRandom } from '../../../lab/worlds/world/simulated/engine/random.ts';

interface Api {
  /** The interface that declares the options, and its file under `src`. */
  readonly declared: readonly [name: string, file: string];
  /** Returns the options that the lab passes in a scenario, or null if the scenario does not use the API. */
  readonly passed: (scenario: Scenario) => object | null;
  /** The options that the fuzzer does not vary, each with the reason. */
  readonly exempt?: Readonly<Record<string, string>>;
}

const apis: readonly Api[] = [
  { declared: ['RaftNodeOptions', 'node/options.ts'], passed: ({ cluster }) => nodeSettings(cluster) },
  {
    declared: ['SessionSettings', 'node/sessions/session-limits.ts'],
    passed: ({ cluster }) => nodeSettings(cluster),
  },
  { declared: ['RaftOptions', 'raft/options.ts'], passed: ({ cluster }) => nodeSettings(cluster).raft ?? {} },
  {
    declared: ['SnapshotPolicyOptions', 'node/snapshots/snapshot-policy.ts'],
    passed: ({ cluster }) => snapshotSettings(cluster),
  },
  {
    declared: ['FileStorageOptions', 'storage/disk/file-storage-options.ts'],
    passed: ({ cluster }) => storageSettings(cluster),
  },
  { declared: ['ClientOptions', 'client/options.ts'], passed: ({ cluster }) => clientLimits(cluster) },
  { declared: ['RaftHostOptions', 'host/host-options.ts'], passed: () => ({}) },
  {
    declared: ['TcpTransportOptions', 'transport/tcp-settings.ts'],
    passed: ({ network }) => network.tcp?.transport ?? null,
  },
];

/** Returns the paths of the numeric members of an interface, such as `reconnect.toMs`. */
function numericOptions(source: string, name: string): string[] {
  const body = new RegExp(`^export interface ${name}\\b.*?\\{$(.*?)^\\}`, 'ms').exec(source)?.[1];
  if (body === undefined) throw new Error(`there is no interface ${name}`);
  const declarations = body.replaceAll(/\/\*.*?\*\//gs, '').split(/^ {2}(?=readonly )/m);
  return declarations.flatMap((declaration) => {
    const outer = /^readonly (\w+)/.exec(declaration)?.[1];
    return [...declaration.matchAll(/readonly (\w+)\??:\s+(?:\| )?number\b/g)].map(({ 1: member, index }) =>
      index === 0 ? `${member}` : `${outer}.${member}`,
    );
  });
}

const scenarios = Array.from({ length: 300 }, (_, seed) => {
  const random = SimulatedRandom.fromSeed(seed);
  return readDocument(generateScenario(random));
}).filter((scenario) => scenario !== null);

describe('the limits and timeouts of the library', () => {
  it('are read from the interfaces that declare them', () => {
    const source = `export interface A<T> extends B {
  /** Not readonly this: number. */
  readonly id: string;
  readonly sizeMax?: number | undefined;
  readonly backoff?:
    | { readonly fromMs?: number | undefined; readonly toMs: number }
    | undefined;
}`;
    expect(numericOptions(source, 'A')).toEqual(['sizeMax', 'backoff.fromMs', 'backoff.toMs']);
  });

  it.each(apis)(
    'in $declared.0 are varied by the fuzzer, unless they are exempt',
    ({ declared: [name, file], passed, exempt = {} }) => {
      const source = readFileSync(new URL(`../../../src/${file}`, import.meta.url), 'utf8');
      const given = scenarios.map(passed).filter((options) => options !== null);
      const valueAt = (options: object, path: string): unknown =>
        path.split('.').reduce<unknown>((value, key) => Object(value)[key], options);
      const constant = numericOptions(source, name).filter(
        (path) => new Set(given.map((options) => valueAt(options, path))).size === 1,
      );
      // To fuzz a new option, add it to lab/scenarios/parser/option-settings.ts and lab/scenarios/generators/generate-limits.ts.
      expect(constant).toEqual(Object.keys(exempt));
    },
  );
});
