// Checks the options of `defineStateMachine`, and turns them into the maps that calls and state machines use.
import { types } from 'node:util';
import { InvalidOptions } from '../../common/errors.ts';
import type { StreamOptions } from '../../node/base/timed-hooks.ts';
import { validateTimedHooks } from '../../node/time/hook-validation.ts';
import {
  aFunction,
  andThen,
  anInteger,
  type Check,
  expecting,
  formatValue,
  isOptions,
  nested,
  type OptionTable,
  required,
  validateOptions,
} from '../../raft/option-validation.ts';
import { VERSION_MAX } from '../../storage/library-format.ts';
import { KEEP_MS_MAX, NAME_PATTERN } from '../base/envelope.ts';
import { isSchema, type Schema } from '../base/standard-schema.ts';
import type { QueueSettings } from './queue.ts';
import type { Declaration } from './tables.ts';
import { type StreamDeclaration, uniqueFunctionOf } from './tables.ts';

export type Handler = (tables: object, input?: unknown, meta?: unknown) => unknown;

type Section<Value> = Readonly<Record<string, Value>>;

interface Version {
  readonly commands?: readonly string[];
  readonly retired?: readonly string[];
  readonly migrate?: Handler;
}

/** The options of `defineStateMachine`, without their types. */
export interface Options {
  readonly replicate?: 'writes' | 'commands';
  readonly tables: Section<Declaration>;
  readonly commands: Section<Handler>;
  readonly queries?: Section<Handler>;
  readonly inputs?: Section<Schema>;
  readonly timers?: Section<Handler>;
  readonly leaseEnded?: Handler;
  readonly taskEnded?: Handler;
  readonly events?: Section<StreamDeclaration<unknown>>;
  readonly versions?: Section<Version>;
  readonly minVersion?: number;
  readonly idempotencyMs?: number;
}

export interface Plan {
  readonly replicate: 'writes' | 'commands';
  /**
   * This code replays the commands of no version from this one on. Code that names `'writes'` must have a later version than the
   * data, which changes over. Code without the option replays nothing, because its author expects that handlers may change.
   */
  readonly writesSince: number;
  readonly tables: ReadonlyMap<string, Declaration>;
  /** A command belongs to the versions from `since` up to `until`, exclusive. */
  readonly commands: ReadonlyMap<
    string,
    { readonly run: Handler; readonly since: number; readonly until: number }
  >;
  readonly queries: ReadonlyMap<string, Handler>;
  readonly inputs: ReadonlyMap<string, Schema>;
  readonly timers: ReadonlyMap<string, Handler>;
  readonly leaseEnded: Handler | undefined;
  readonly taskEnded: Handler | undefined;
  /** These are among the `tables` too. */
  readonly queues: ReadonlyMap<string, QueueSettings>;
  readonly events: Section<StreamOptions>;
  readonly versions: { readonly min: number; readonly max: number };
  /** The migrations, by the version that they lead to. */
  readonly migrations: ReadonlyMap<number, Handler | undefined>;
  readonly idempotencyMs: number;
  /** Only the lab sets this, so that a few rows fill a tree of several levels. */
  readonly treeEntriesMax?: number | undefined;
  /** The options as they were given. */
  readonly options: Options;
}

/** The manifest of a version is one log entry. */
const COMMANDS_MAX = 1000;
const DAY_MS = 86_400_000;

/**
 * Other code calls these methods of any object. A command with such a name would be sent by `await`, by
 * `JSON.stringify` or by a template string. All names follow the rule, because handlers reach their tables as
 * properties too.
 */
const RESERVED = [
  'then',
  'toJSON',
  'constructor',
  'hasOwnProperty',
  'isPrototypeOf',
  'propertyIsEnumerable',
  'toLocaleString',
  'toString',
  'valueOf',
];

/** @throws InvalidOptions listing every problem. */
export function planOf(options: Options): Plan {
  const shape = validateOptions(options, optionTable);
  const problems =
    shape.length > 0
      ? shape
      : [...nameProblems(options), ...versionProblems(options), ...modeProblems(options)];
  if (problems.length > 0) throw new InvalidOptions(problems);
  const min = options.minVersion ?? 1;
  const steps = Object.entries(options.versions ?? {}).map(
    ([version, step]) => [Number(version), step] as const,
  );
  const listing = (list: 'commands' | 'retired', name: string): number | undefined =>
    steps.find(([, step]) => step[list]?.includes(name))?.[0];
  const commands = [...handlersOf(options.commands)].map(
    ([name, run]) =>
      [
        name,
        { run, since: listing('commands', name) ?? min, until: listing('retired', name) ?? Infinity },
      ] as const,
  );
  const max = min + steps.length;
  return {
    replicate: options.replicate ?? 'writes',
    writesSince: options.replicate === undefined ? 1 : { writes: max, commands: Infinity }[options.replicate],
    tables: new Map(Object.entries(options.tables)),
    commands: new Map(commands),
    queries: handlersOf(options.queries),
    inputs: new Map(Object.entries(options.inputs ?? {})),
    timers: handlersOf(options.timers),
    leaseEnded: options.leaseEnded,
    taskEnded: options.taskEnded,
    queues: queuesOf(options),
    events: streamsOf(options),
    versions: { min, max },
    migrations: new Map(steps.map(([version, { migrate }]) => [version, migrate])),
    idempotencyMs: options.idempotencyMs ?? DAY_MS,
    options,
  };
}

/** Returns why this code must not run on data that replays the commands of this version, or null if it may. */
export function whyNoReplay({ writesSince, options }: Plan, version: number): string | null {
  if (version < writesSince) return null;
  const cause =
    options.replicate === undefined
      ? 'this definition omits `replicate`'
      : 'this definition has no later version that changes over to writes';
  return (
    `the data has the mode \`replicate: 'commands'\` in version ${version}, but ${cause}, so an edited handler could change ` +
    "acknowledged rows. No data is lost. To keep that mode, write `replicate: 'commands'`. To change over, write " +
    `\`replicate: 'writes'\` with the version \`${version + 1}: {}\`, and change no handler (docs/reference/definitions.md#change-over-to-writes)`
  );
}

/** Returns names such as `users.email`. */
export function uniqueIndexesOf({ tables }: Options): string[] {
  return Object.entries(tables).flatMap(([table, declared]) =>
    Object.entries(declared.kind === 'table' ? declared.indexes : {})
      .filter(([, index]) => uniqueFunctionOf(index) !== undefined)
      .map(([name]) => `${table}.${name}`),
  );
}

function handlersOf(section: Section<Handler> = {}): Map<string, Handler> {
  return new Map(Object.entries(section).map(([name, handler]) => [name, handler.bind(section)]));
}

function queuesOf({ tables }: Options): Plan['queues'] {
  const declared = Object.entries(tables);
  return new Map(
    declared.flatMap(([name, one]) => ('queue' in one ? [[name, one.queue as QueueSettings]] : [])),
  );
}

function streamsOf({ events = {} }: Options): Section<StreamOptions> {
  return Object.fromEntries(Object.entries(events).map(([name, { options }]) => [name, options]));
}

const aHandler = andThen(aFunction, (name, value) =>
  types.isAsyncFunction(value) || types.isGeneratorFunction(value) ? [`${name}: must be synchronous`] : [],
);

const aName: Check = (path, name) =>
  NAME_PATTERN.test(String(name)) && !RESERVED.includes(String(name))
    ? []
    : [
        `${path}: ${formatValue(name)} is not a valid name. Use a letter and up to 63 more letters, digits or "_", ` +
          'and not then, toJSON or a method of every object',
      ];

/**
 * Inherited members would be typed, but missing at run time. `__proto__: handler` in a literal makes such an
 * object too.
 */
function sectionOf(check: Check, checkName: Check = aName): Check {
  return (path, section) => {
    const prototype = isOptions(section) ? Object.getPrototypeOf(section) : undefined;
    if (prototype === undefined || (prototype !== null && Object.getPrototypeOf(prototype) !== null))
      return [`${path}: expected a plain object, found ${formatValue(section)}`];
    return Object.entries(section as object).flatMap(([name, value]) => [
      ...checkName(path, name, undefined),
      ...check(`${path}.${name}`, value, undefined),
    ]);
  };
}

const anIndex: Check = (path, value) => aHandler(path, uniqueFunctionOf(value) ?? value, undefined);

const aDeclaration: Check = (path, value) => {
  const { kind, key, indexes } = Object(value);
  if (kind === 'cell') return [];
  if (kind !== 'table') return [`${path}: expected table() or cell(), found ${formatValue(value)}`];
  return [
    ...aHandler(`${path}.key`, key, undefined),
    ...sectionOf(anIndex)(`${path}.indexes`, indexes, undefined),
  ];
};

const aListOfNames = expecting('a list of names of commands', Array.isArray);

const optionTable: OptionTable<Options> = {
  replicate: expecting("'writes' or 'commands'", (value) => value === 'writes' || value === 'commands'),
  tables: required(sectionOf(aDeclaration)),
  commands: required(sectionOf(aHandler)),
  queries: sectionOf(aHandler),
  inputs: sectionOf(expecting('a Standard Schema', isSchema)),
  timers: sectionOf(aHandler),
  leaseEnded: aHandler,
  taskEnded: aHandler,
  events: sectionOf(expecting('stream()', (value) => Object(value).kind === 'stream')),
  versions: sectionOf(
    nested<Version>('an object', { commands: aListOfNames, retired: aListOfNames, migrate: aFunction }),
    () => [],
  ),
  minVersion: anInteger(1, VERSION_MAX),
  idempotencyMs: anInteger(1, KEEP_MS_MAX),
};

/** Commands, queries, streams and queues become the properties of one object. */
function nameProblems(options: Options): string[] {
  const { commands, queries = {}, events = {}, inputs = {} } = options;
  const callable = [...Object.keys(commands), ...Object.keys(queries)];
  return [
    ...repeatedIn([...callable, ...Object.keys(events), ...queuesOf(options).keys()]).map(
      (name) => `${name}: only one command, query, stream or queue may have this name`,
    ),
    ...Object.keys(inputs)
      .filter((name) => !callable.includes(name))
      .map((name) => `inputs.${name}: there is no such command or query`),
    ...(Object.keys(commands).length > COMMANDS_MAX ? [`commands: expected at most ${COMMANDS_MAX}`] : []),
    ...validateTimedHooks('', { events: streamsOf(options) }).map((problem) => problem.slice(1)),
  ];
}

function versionProblems({ commands, versions = {}, minVersion = 1 }: Options): string[] {
  const misplaced = Object.keys(versions).find(
    (version, at) => version !== String(minVersion + 1 + at) || Number(version) > VERSION_MAX,
  );
  if (misplaced !== undefined)
    return [
      `versions: expected consecutive numbers from ${minVersion + 1}, which follows \`minVersion\`, found ${misplaced}`,
    ];
  const steps = Object.values(versions);
  const added = steps.flatMap((step) => step.commands ?? []);
  const retired = steps.flatMap((step) => step.retired ?? []);
  const early = steps.flatMap(
    (step, at) =>
      step.retired?.filter((name) => steps.slice(at).some((later) => later.commands?.includes(name))) ?? [],
  );
  return [
    ...[...added, ...retired]
      .filter((name) => !Object.hasOwn(commands, name))
      .map(
        (name) =>
          `versions: ${formatValue(name)} is not in \`commands\`. A retired one stays until \`minVersion\` has reached the version that retires it`,
      ),
    ...[...repeatedIn(added), ...repeatedIn(retired)].map((name) => `versions: ${name} is listed twice`),
    ...early.map((name) => `versions: ${name} must be retired after the version that adds it`),
  ];
}

/** In a replay, a new unique index would refuse commands that were acknowledged. */
function modeProblems(options: Options): string[] {
  if (options.replicate !== 'commands') return [];
  return [
    ...uniqueIndexesOf(options).map((name) => `tables: the unique index ${name}`),
    ...[...queuesOf(options).keys()].map((name) => `tables: the queue ${name}`),
    ...(options.leaseEnded === undefined ? [] : ['leaseEnded: it']),
  ].map((subject) => `${subject} needs \`replicate: 'writes'\``);
}

function repeatedIn(names: readonly string[]): string[] {
  return names.filter((name, at) => names.indexOf(name) !== at);
}
