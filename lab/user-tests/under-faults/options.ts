import type { CommandCodec } from '../../../src/common/codec/command-codec.ts';
import type { Definition } from '../../../src/definition/define.ts';
import type { StateMachine } from '../../../src/node/base/state-machine.ts';
import type { Scenario } from '../../model/scenario/scenario.ts';
import type { FaultName } from '../search/vocabulary.ts';

/** A state machine with any command, query and result types. */
export type AnyStateMachine = StateMachine<never, unknown, never, unknown>;

export type CommandOf<Machine extends AnyStateMachine> = Parameters<Machine['apply']>[0];
export type ResultOf<Machine extends AnyStateMachine> = Awaited<ReturnType<Machine['apply']>>;
export type QueryOf<Machine extends AnyStateMachine> = Parameters<Machine['query']>[0];

/**
 * A fast-check arbitrary (value generator) from any version of fast-check. The type is declared structurally
 * because fast-check's classes have private fields, so TypeScript treats those from different versions as
 * incompatible.
 */
export interface Arbitrary<T> {
  generate(random: never, biasFactor: number | undefined): { readonly value: T };
}

/**
 * The options of `underFaults`: the state machine, its expected properties, and how thoroughly to test it.
 * Only `stateMachine` and `commands` are required.
 */
export interface UnderFaultsOptions<Machine extends AnyStateMachine> {
  /**
   * Creates the state machine. It must return a new instance each time, because it is called for every
   * replica and every restart. A persistent state machine gets its directory from `replicaDirectory()`.
   */
  readonly stateMachine: () => Machine;
  /**
   * Creates the state machine that is deployed now, which `stateMachine` is to replace. The test then compares
   * the two, exchanges their snapshots, and rolls the replicas of its clusters forward and back.
   */
  readonly previous?: () => AnyStateMachine;
  /** A fast-check arbitrary that generates the commands that clients propose. */
  readonly commands: Arbitrary<CommandOf<Machine>>;
  /**
   * A condition that must hold after every command on every replica. Returning false or throwing fails the
   * test. For a persistent state machine, it may return a promise.
   */
  readonly invariant?: (machine: Machine) => unknown;
  /**
   * A fast-check arbitrary that generates queries. If omitted, `query` is tested only if it takes no
   * parameters.
   */
  readonly queries?: Arbitrary<QueryOf<Machine>>;
  /**
   * Creates a simple reference implementation. Every result of the state machine must equal the model's
   * result.
   */
  readonly model?: () => { apply(command: CommandOf<Machine>): ResultOf<Machine> };
  /** The command codec that you pass to `RaftNode.open`. Default: the library's default codec. */
  readonly codec?: CommandCodec<CommandOf<Machine>>;
  /**
   * Selects the state that must be equal on every replica. Default: all enumerable fields of the state
   * machine, or none if it is persistent. Use this option to exclude fields that are only caches.
   */
  readonly state?: (machine: Machine) => unknown;
  /**
   * The findings that are intended, by the names that their failures give. Examples are a command that has no arbitrary or is
   * always refused, a use such as `'Date.now()'` in replayed code, and the class of a query's error. Default: none.
   */
  readonly gaps?: readonly string[];
  /**
   * Searches for this many milliseconds of real time, unless `runs` is given, so the counts depend on the machine. The test
   * fails as undecided if the time is too short for 50 sequences and one cluster. Default: a fixed amount of work.
   */
  readonly timeMs?: number;
  /** The number of simulated clusters, however long they take. Each beyond the third adds 50 sequences. Default: 3. */
  readonly runs?: number;
  /**
   * The random seed. The same seed generates the same tests. Default: the seed of `fc.configureGlobal`, or a new one
   * for each call. A failure reports it.
   */
  readonly seed?: number;
  /** The number of replicas in each cluster. Default: 3. */
  readonly replicas?: number;
  /** The kinds of fault to inject. Default: all but `disk` and `close`. Pass `[]` for none. */
  readonly faults?: readonly FaultFamily[];
  /**
   * A scenario from `parseScenario` that defines the cluster and its faults, to use instead of random ones.
   */
  readonly scenario?: Scenario;
  /**
   * The string that a failure message gives for reproducing that failure. If set, only that failing case is run. If it
   * passes with other values than those that failed, or in another release, the report has a warning.
   */
  readonly replay?: string;
}

type TypesOf<Of extends Definition> = NonNullable<Of['~types']>;
/**
 * TypeScript checks a nested call such as `fc.nat().map(...)` before it has inferred the definition, whose state is `never`
 * until then. This type is used meanwhile, so that `db` needs no annotation. It has every key, because a nested
 * `fc.record` would otherwise infer from it that none of its fields is required.
 */
// biome-ignore lint/suspicious/noExplicitAny: the real types are checked once the definition is inferred.
type UninferredInput = ((db: any) => any) & Record<PropertyKey, any>;
type Generators<Inputs, State> = {
  readonly [Name in keyof Inputs]?: Arbitrary<
    Inputs[Name] | ([State] extends [never] ? UninferredInput : (db: State) => Inputs[Name] | undefined)
  >;
};

/** The options of `underFaults` for the result of `defineStateMachine`. */
export interface DefinitionUnderFaultsOptions<Of extends Definition>
  extends Omit<
    UnderFaultsOptions<AnyStateMachine>,
    'stateMachine' | 'previous' | 'commands' | 'queries' | 'invariant' | 'model' | 'codec' | 'state'
  > {
  readonly stateMachine: Of;
  /** The definition that is deployed now, which `stateMachine` is to replace. */
  readonly previous?: Definition;
  /**
   * A fast-check arbitrary for the input of each command to test. Inputs that their schema refuses are skipped. An arbitrary
   * may also yield a function, which reads the tables just before the call, and returns the input, or undefined to skip it.
   */
  readonly commands: Generators<TypesOf<Of>['commands'], TypesOf<Of>['db']>;
  /** Like `commands`, for the queries. */
  readonly queries?: Generators<TypesOf<Of>['queries'], TypesOf<Of>['db']>;
  /** The values that handlers get as `meta.caller`. Each call draws one. Default: `[null, 'web', 'worker']`. */
  readonly callers?: readonly (string | null)[];
  /** The values that handlers get as `meta.user`. Each call draws one. Default: `[null, 'ann', 'bob']`. */
  readonly users?: readonly (string | null)[];
  /**
   * A condition that must hold after every command and timer, under the latest version. Returning false or throwing fails the
   * test. `before` has the tables as they were before that step, or equals `db` if there was none, as after a migration.
   */
  readonly invariant?: (db: TypesOf<Of>['db'], before: TypesOf<Of>['db']) => unknown;
}

/** A kind of fault that can be injected into randomly generated clusters. */
export type FaultFamily = FaultName<'node'>;

export const DEFAULT_FAMILIES: readonly FaultFamily[] = [
  'crash',
  'power-cut',
  'partition',
  'pause',
  'slow-disk',
  'clock',
  'wipe',
];

/** Statistics of an `underFaults` test that passed. */
export interface UnderFaultsReport {
  readonly seed: number;
  /** The number of command sequences run on the state machine without a cluster. */
  readonly sequences: number;
  /** The number of simulated clusters that were run. */
  readonly clusters: number;
  /** The total number of commands that the clusters committed. */
  readonly commands: number;
  /** The total number of faults injected into the clusters. */
  readonly faults: number;
  /** The reasons why the test has shown little, such as too few commands. Absent if there are none. They are also printed. */
  readonly warnings?: readonly string[];
}
