import { faultKeys } from '../../../lab/scenarios/parser/fault-settings.ts';
import { scenarioJsonSchema } from '../../../lab/scenarios/parser/json-schema.ts';
import type { ArgumentsOf } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import type { schema } from './commands.ts';

/** `kontiki schema`: prints the scenario format, as JSON Schema or as a Markdown reference. */
export function schemaCommand({ markdown }: ArgumentsOf<typeof schema>, env: CliEnvironment): ExitCode {
  env.print(markdown ? scenarioReference() : scenarioJsonSchema());
  return exitCode.ok;
}

/** The subset of JSON Schema that the scenario schema uses. */
interface Schema {
  readonly description?: string;
  readonly type?: string | readonly string[];
  readonly default?: unknown;
  readonly enum?: readonly string[];
  readonly const?: string;
  readonly pattern?: string;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
}

/**
 * An example value for each kind of fault, for the sample timeline steps in the Markdown reference of
 * scenario settings.
 */
const faultExamples: Readonly<Record<(typeof faultKeys)[number], string>> = {
  partition: '{on: leader, from: one follower, direction: outgoing}',
  network: '{on: all, latency: 50ms..200ms, loss: 5%}',
  disk: '{on: one follower, hang: true}',
  clock: '{on: leader, offset: 5s}',
  crash: '{on: 2 random, power: true}',
  close: 'leader',
  pause: 'leader',
  suspend: 'leader',
  wipe: '{on: one follower, joins: true}',
  unmount: 'all',
  'old-volume': '{on: n2}',
  deploy: '{on: all, migrations: [20, 30]}',
  writer: '{on: n2, do: kill}',
  'delete-directory': '{on: n2}',
  hang: '{on: leader of sql}',
  surge: '{on: all, times: 3}',
  restore: '{on: n1}',
  'state-machine': '{on: leader, latency: 50ms}',
  'transfer-leadership': 'one follower',
  membership: '{add: n4, remove: leader}',
  group: '{name: g2, do: close, on: n1}',
  drill: '{on: 2 random, do: recover, client: follow}',
  upgrade: '{on: n1, do: deploy, version: 2}',
  consistency: '{on: n1, do: repair, from: n2}',
};

/** The faults that only test Kontiki itself. */
const ownTestFaults =
  /^(unmount|old-volume|group|drill|consistency|deploy|writer|restore|delete-directory|hang|surge)$/;

/** The settings of each section that only test Kontiki itself, with all settings below them. */
const ownTestSettings: Readonly<Record<string, RegExp>> = {
  cluster:
    /^(deletes-logs|hooks|persistence|slices|sizes|segment|limits\.request-weight|failover\.(without-leases|cuts-reported))(\.|$)/,
  network: /^(regions|tcp\.(stalled-clients|buffer|frame|queue|client-connections|handshake-timeout))$/,
  workload:
    /^(kind|reads-at|writes-at|quiet|bursts|long-queries|calls|coordination|definition|placement|service|patient|until|tenants|callers|queues|archive)(\.|$)/,
  expect: /^(stale-read|snapshot-resumed|memory-bounded|telemetry|refusals-have-causes|events-at-most)$/,
};

function testsKontiki(path: string): boolean {
  const [section = '', ...setting] = path.split('.');
  return ownTestSettings[section]?.test(setting.join('.')) ?? false;
}

/** The heading from which on the manual has the reference on a page for contributors. */
export const INTERNAL_SETTINGS = 'Settings that test Kontiki itself';

/** Renders the Markdown reference of all scenario settings from the schema that validates scenario files. */
export function scenarioReference(): string {
  const schema = JSON.parse(scenarioJsonSchema()) as Schema;
  const { timeline, ...rest } = schema.properties ?? {};
  const step = timeline?.items?.properties ?? {};
  const others = Object.entries(step).filter(([name]) => !(name in faultExamples));
  const single = Object.entries(rest).filter(([, { properties }]) => properties === undefined);
  const sections = Object.entries(rest).filter(([, { properties }]) => properties !== undefined);
  const faultSections = (kinds: readonly (typeof faultKeys)[number][]): string[] =>
    kinds.flatMap((kind) => faultSection(kind, step[kind] ?? {}));
  return [
    '# Scenario settings',
    '',
    '<!-- `npm run reference` generates this page from the schema that validates scenario files. -->',
    '',
    '[Scenario files](scenarios.md) explains how the settings combine. In a fault, `on` [selects the replicas](scenarios.md#selecting-replicas).',
    '',
    'Write a duration as `100ms` or `5s`, a range as `10ms..50ms`, a size as `64KiB`, and a percentage as `5%`.',
    '',
    ...table(single, schema),
    '## timeline',
    '',
    'A list of steps. Each step has exactly one fault, and these settings:',
    '',
    ...table(others, timeline?.items ?? {}),
    ...faultSections(faultKeys.filter((kind) => !ownTestFaults.test(kind))),
    ...sections.flatMap(([name, one]) => [
      `## ${name}`,
      '',
      one.description ?? '',
      '',
      ...table(
        rows(one).filter(([setting]) => !testsKontiki(`${name}.${setting}`)),
        one,
      ),
    ]),
    `## ${INTERNAL_SETTINGS}`,
    '',
    "The fuzzer draws these settings to reach Kontiki's own code. A scenario about your cluster rarely needs them.",
    '',
    ...table(
      rows(schema).filter(([path]) => testsKontiki(path)),
      {},
    ),
    '## Faults that test Kontiki itself',
    '',
    ...faultSections(faultKeys.filter((kind) => ownTestFaults.test(kind))),
  ]
    .join('\n')
    .replace(/\n+$/, '\n');
}

function faultSection(name: (typeof faultKeys)[number], fault: Schema): string[] {
  const settings = fault.properties === undefined ? fault.anyOf?.find(({ properties }) => properties) : fault;
  const example = `  - {at: 5s, ${name}: ${faultExamples[name]}}`;
  const head = [`### ${name}`, '', fault.description ?? '', '', '```yaml', 'timeline:', example, '```', ''];
  // Omit the table of settings for a fault whose only setting is `on` (the replicas to inject it into).
  return Object.keys(settings?.properties ?? {}).length < 2 || settings === undefined
    ? head
    : [...head, ...table(rows(settings), settings)];
}

/** Flattens nested settings into rows with dotted names, such as `snapshots.entries`. A described section has a row too. */
function rows({ properties = {} }: Schema): [name: string, schema: Schema][] {
  return Object.entries(properties).flatMap(([name, schema]) => {
    const inner = rows(schema).map(([key, one]): [string, Schema] => [`${name}.${key}`, one]);
    return inner.length > 0 && schema.description === undefined ? inner : [[name, schema], ...inner];
  });
}

function table(settings: readonly [name: string, schema: Schema][], { required = [] }: Schema): string[] {
  return [
    '| setting | value | default | meaning |',
    '|---|---|---|---|',
    ...settings.map(([name, schema]) => {
      const defaultValue =
        schema.default === undefined || schema.default === '' || code(schema.default) === '`{}`'
          ? ''
          : code(schema.default);
      // A setting that only passes on the library's option of the same name needs no explanation.
      const meaning =
        schema.description?.replace(`The option \`${name.split('.').at(-1)}\`.`, '').trim() ?? '';
      return `| \`${name}\` | ${describeValue(schema)} | ${required.includes(name) ? 'required' : defaultValue} | ${meaning} |`;
    }),
    '',
  ];
}

function code(value: unknown): string {
  return `\`${typeof value === 'string' ? value : JSON.stringify(value)}\``;
}

/** Names the values that a setting takes. The kind of a string is known only by the regular expression in its schema. */
function describeValue(schema: Schema): string {
  if (schema.const !== undefined) return code(schema.const);
  if (schema.enum !== undefined) return schema.enum.map(code).join(', ');
  if (schema.anyOf !== undefined)
    return schema.anyOf
      .filter(({ type }) => type !== 'null')
      .map(describeValue)
      .join(' or ');
  if (schema.items?.enum !== undefined) return `a list of ${describeValue(schema.items)}`;
  if (schema.type === 'array') return describeList(schema.items ?? {});
  if (schema.properties !== undefined) return 'section';
  if (schema.type === 'object') return 'a map of ids, such as `{n1: n4}`';
  if (schema.type === 'boolean') return 'boolean';
  if (schema.type === 'integer') return numbersOf(schema);
  if (schema.type === 'number') return 'number';
  if (schema.type === undefined) return 'replicas';
  const pattern = schema.pattern ?? '';
  if (pattern.includes('bridge')) return 'replicas or a shape';
  if (pattern.startsWith('^n[1-9]')) return 'id';
  if (pattern.includes('%')) return 'percentage';
  if (pattern.includes('[bB]')) return 'size';
  if (pattern.includes('\\.\\.')) return 'duration or range';
  if (pattern.includes('ms')) return 'duration';
  return 'text';
}

function describeList({ type, pattern, anyOf, properties }: Schema): string {
  if (properties !== undefined) return `a list of items with ${Object.keys(properties).map(code).join(', ')}`;
  if (type === 'integer') return 'a list of integers';
  if (pattern?.includes('[bB]')) return 'a list of sizes';
  return anyOf?.some((one) => one.type === 'array') ? 'a list of lists of ids' : 'a list of ids';
}

/**
 * The scenario reference does not show a setting's upper bound if it is above this value, since users are
 * unlikely to reach it.
 */
const BOUND_MAX = 1_000;

function numbersOf({ minimum = 0, maximum = Number.POSITIVE_INFINITY }: Schema): string {
  return maximum > BOUND_MAX ? `${minimum} or more` : `${minimum} to ${maximum}`;
}
