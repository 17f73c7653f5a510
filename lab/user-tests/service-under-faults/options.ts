import { aPositiveInteger, assertOptions } from '../../../src/common/option-checks.ts';
import {
  aFunction,
  anInteger,
  expecting,
  isOptions,
  isText,
  nested,
  type OptionTable,
  required,
} from '../../../src/raft/option-validation.ts';
import { serviceOptions } from '../../../src/service/options.ts';
import type { Service } from '../../../src/service/service.ts';
import type { Scenario } from '../../model/scenario/scenario.ts';
import {
  type AnyRelease,
  anApplication,
  type FetchHandler,
  isPath,
  type Release,
} from '../programs/application.ts';
import { namedCallerOf, type SimulatedCredential } from '../programs/credential.ts';
import { isReplay, REPLAY_EXPECTED } from '../search/replay-string.ts';
import { type FaultName, faultsOf } from '../search/vocabulary.ts';

export type ServiceFaultKind = FaultName<'instance' | 'worker'>;
export const faultKinds = faultsOf('instance', 'worker');

/** A worker's code, as for `app`, alone or with the name and the grants of its credential. */
export type WorkerOption<World, Value> =
  | Release<World, Value>['app']
  | { readonly app: Release<World, Value>['app']; readonly credential?: SimulatedCredential | undefined };

/** The options of `serviceUnderFaults`. It needs `app`, `workers` or both. */
export interface ServiceUnderFaultsOptions<World, Value = unknown, State = never>
  extends Partial<Release<World, Value>> {
  /** The client processes `w1`, `w2` and so on, each on a machine of its own. They start once the instances are ready. */
  readonly workers?: readonly WorkerOption<World, Value>[] | undefined;
  /**
   * Runs after every step, and fails the run as soon as it throws or returns false. It must be synchronous.
   *
   * @param state - The latest committed state of the `machine` of `module`: a definition's tables, or the state machine itself.
   */
  always?(state: State, world: World): unknown;
  /** Must return true, or assert and return nothing, within a minute once the faults have ended, while the instances and the workers still run. It may be asynchronous. */
  eventually?(state: State, world: World, cluster: Service<Value>): unknown;
  /** Creates the model of all that lies outside the cluster, such as a payment provider. It is called for each run. */
  readonly world?: (() => World) | undefined;
  /**
   * Answers the application's calls of the global `fetch`, which get the faults of a network and a provider. Default: the stub
   * with which the test has replaced `fetch`, if there is one.
   */
  readonly fetch?: FetchHandler<World> | undefined;
  /** Runs once the faults have ended and the applications have returned. Throwing or returning false fails the test. */
  readonly check?: ((cluster: Service<Value>, world: World) => unknown) | undefined;
  /** The options in which the release that is deployed now differs. Each run starts with it, and has a rolling deploy. */
  readonly previous?: Partial<Release<World, Value>> | undefined;
  /** The number of instances. Default: 3. */
  readonly instances?: number | undefined;
  /** The kinds of fault to inject. Default: all kinds but `hung-request`. */
  readonly faults?: readonly ServiceFaultKind[] | undefined;
  /** The calls that may fail in every run, by the names that `TestUndecided` gives them. Default: none. */
  readonly gaps?: readonly string[] | undefined;
  /** The simulated time within which the faults of a run begin, except in a series of faults. Default: 15,000. */
  readonly durationMs?: number | undefined;
  /**
   * Runs rounds for this many milliseconds of real time, unless `runs` is given. The test fails as undecided if the first
   * round does not fit. Default: no limit.
   */
  readonly timeMs?: number | undefined;
  /** The number of runs with faults, however long they take. Without `rounds`, each has combined faults. */
  readonly runs?: number | undefined;
  /** The number of full rounds, each of which injects each kind of fault at each call site, and then combined faults. Default: 1. */
  readonly rounds?: number | undefined;
  /**
   * A result of `parseScenario`. Each of the `runs` (default: 1) then has its number of instances and its timeline, and must
   * meet its `expect`. With `rounds`, full rounds of the timeline's kinds of fault follow.
   */
  readonly scenario?: Scenario | undefined;
  /** The same seed gives the same runs. Default: the seed of `fc.configureGlobal`, or else a new one for each call. */
  readonly seed?: number | undefined;
  /** The string with which a failure's message reproduces it. One of another release causes a warning if it passes. */
  readonly replay?: string | undefined;
  /** The file for the HTML report of a failure, or false for none. Default: a file in a new temporary folder. */
  readonly html?: string | false | undefined;
}

/** Statistics of a `serviceUnderFaults` test that passed. */
export interface ServiceUnderFaultsReport {
  readonly seed: number;
  /** The number of runs that passed, not counting those that only observed the application. */
  readonly runs: number;
  /** The number of faults that were injected in those runs. */
  readonly faults: number;
  /** The number of the application's calls that succeeded in those runs. */
  readonly calls: number;
  /** The share of a full round's faults that were injected, from 0 to 1. Absent if a round has no faults. */
  readonly coverage?: number;
  /** Each call site, with the kinds of fault that it got. Absent if a round has no faults. */
  readonly sites?: Readonly<Record<string, readonly string[]>>;
  /** The reasons why the test has shown little. Absent if there are none. They are also printed. */
  readonly warnings?: readonly string[];
}

export type AnyOptions = ServiceUnderFaultsOptions<unknown>;

export const DURATION_MS = 15_000;

const { sql, node, coordinator, storage } = serviceOptions as OptionTable<Omit<AnyRelease, 'app'>>;
const release: OptionTable<Partial<AnyRelease>> = {
  app: anApplication,
  module: expecting(
    'the path or URL of a module, or its exports',
    (module) => isText(module) || isOptions(module),
  ),
  sql,
  node,
  coordinator,
  storage,
};

const table: OptionTable<AnyOptions> = {
  ...release,
  workers: expecting(
    'a list of functions, of paths or URLs of modules, or of objects such as { app, credential: { name, allow } }',
    (workers) => Array.isArray(workers) && workers.every(isWorker),
  ),
  always: aFunction,
  eventually: aFunction,
  world: aFunction,
  fetch: aFunction,
  check: aFunction,
  previous: nested('an object such as { app }', release),
  instances: anInteger(1, 9),
  faults: expecting(
    `a list of ${faultKinds.join(', ')}`,
    (kinds) => Array.isArray(kinds) && kinds.every((kind) => faultKinds.includes(kind)),
  ),
  gaps: expecting('a list of names', (names) => Array.isArray(names) && names.every(isText)),
  durationMs: anInteger(1000, 2 ** 31),
  timeMs: aPositiveInteger,
  rounds: anInteger(1, 1000),
  runs: aPositiveInteger,
  scenario: expecting(
    'a result of parseScenario',
    (value) => isOptions(value) && 'durationMs' in value && 'timeline' in value,
  ),
  seed: expecting('an integer', Number.isSafeInteger),
  replay: expecting(REPLAY_EXPECTED, isReplay),
  html: expecting('a path or false', (path) => path === false || isText(path)),
};

const isApp = (app: unknown): boolean => typeof app === 'function' || isPath(app);

function isWorker(worker: unknown): boolean {
  if (isApp(worker)) return true;
  const { app, credential, ...others } = Object(worker);
  return (
    isApp(app) && Object.keys(others).length === 0 && (credential === undefined || isOptions(credential))
  );
}

/** Returns the workers in their long form. */
export function workersOf({
  workers = [],
}: AnyOptions): Extract<WorkerOption<unknown, unknown>, { app: unknown }>[] {
  return workers.map((worker) => (typeof worker === 'function' || isPath(worker) ? { app: worker } : worker));
}

/** @throws InvalidOptions */
export function validate(options: AnyOptions): void {
  const hasWorkers = Object(options).workers?.length > 0;
  assertOptions(options, hasWorkers ? table : { ...table, app: required(anApplication) });
  for (const { credential } of workersOf(options)) if (credential !== undefined) namedCallerOf(credential);
}
