// Turns the options for a definition into those for any state machine.

import { spellingHint } from '../../../src/common/did-you-mean.ts';
import { InvalidOptions } from '../../../src/common/errors.ts';
import { type Plan, whyNoReplay } from '../../../src/definition/declaration/plan.ts';
import { type Definition, planOfDefinition } from '../../../src/definition/define.ts';
import { formatValue, isOptions } from '../../../src/raft/option-validation.ts';
import { CallGenerators } from './calls/call-generators.ts';
import { DrawnOrigins, type OriginOptions, originProblems } from './calls/drawn-origins.ts';
import { withExhaustion } from './holders/holder-calls.ts';
import { RoutedCalls } from './holders/routed-calls.ts';
import { hasHolders } from './holders/routes.ts';
import { internalsOf, type UntypedStateMachine } from './instance/untyped-machine.ts';
import type { AnyStateMachine, UnderFaultsOptions } from './options.ts';

type AnyOptions = UnderFaultsOptions<AnyStateMachine>;

interface Adaptation {
  readonly needsCommands?: boolean;
  /** Whether the commands include the calls of workers and of the holders of leases. */
  readonly playsHolders?: boolean;
  /** See `drawRoute`. */
  readonly completed?: Set<string>;
  /** Replaces the handlers of the definition. */
  readonly adapt?: (plan: Plan) => Plan;
}

/** The options as the user gave them, and the set from which their routes learn the completed queues. */
interface Routing {
  readonly given: object;
  readonly completed: Set<string>;
}

const generatorsKey = Symbol('generators');
const routingKey = Symbol('routing');

/**
 * Returns the options unchanged unless their `stateMachine` is a definition.
 *
 * @throws InvalidOptions
 */
export function withoutDefinition(
  given: object,
  {
    needsCommands = true,
    playsHolders = true,
    completed = new Set(),
    adapt = (plan) => plan,
  }: Adaptation = {},
): AnyOptions {
  const options: Readonly<Record<string, unknown>> = Object(given);
  const plan = planOfDefinition(options.stateMachine);
  if (plan === undefined) return given as AnyOptions;
  const { callers, users, ...others } = options;
  const { stateMachine, previous, commands, queries, invariant } = options;
  const deployed = planOfDefinition(previous);
  const problems = [
    ...(commands === undefined && !needsCommands
      ? []
      : generatorProblems('commands', commands, [...plan.commands.keys()])),
    ...(queries === undefined ? [] : generatorProblems('queries', queries, [...plan.queries.keys()])),
    ...(previous === undefined || deployed ? [] : ['previous: expected a definition']),
    ...(deployed === undefined ? [] : modeProblems(plan, deployed)),
    ...originProblems(options),
    ...['model', 'codec', 'state']
      .filter((name) => options[name] !== undefined)
      .map((name) => `${name}: does not apply to a definition`),
  ];
  if (problems.length > 0) throw new InvalidOptions(problems);
  const origins = new DrawnOrigins({ callers, users } as OriginOptions);
  const generators = new CallGenerators(plan, deployed, origins);
  const calls = commands === undefined ? undefined : generators.callsOf('commands', commands as object);
  const isRouted = calls !== undefined && playsHolders && hasHolders(plan);
  const tested = (one: Plan): Plan => (isRouted ? withExhaustion(one) : one);
  return {
    ...others,
    [generatorsKey]: generators,
    [routingKey]: { given, completed } satisfies Routing,
    stateMachine: origins.watching(stateMachine as Definition, tested(adapt(plan))),
    previous: deployed && origins.watching(previous as Definition, tested(deployed)),
    commands: isRouted ? new RoutedCalls(calls, plan, completed, origins.isRead) : calls,
    queries: queries === undefined ? undefined : generators.callsOf('queries', queries as object),
    invariant:
      typeof invariant === 'function'
        ? (machine: UntypedStateMachine, before: object) =>
            invariant(internalsOf(machine)?.database.tables, before)
        : invariant,
  } as unknown as AnyOptions;
}

/** Returns a definition's generators, given the options that `withoutDefinition` has returned. */
export function generatorsOf(options: object): CallGenerators | undefined {
  return Reflect.get(options, generatorsKey);
}

/** Returns undefined unless `withoutDefinition` has made these options from a definition. */
export function routingOf(options: object): Routing | undefined {
  return Reflect.get(options, routingKey);
}

function modeProblems(plan: Plan, deployed: Plan): string[] {
  if (deployed.replicate === 'commands') {
    const why = whyNoReplay(plan, deployed.versions.max);
    return why === null ? [] : [`stateMachine: after \`previous\`, ${why}`];
  }
  return plan.replicate === 'writes'
    ? []
    : [
        "stateMachine: expected `replicate: 'writes'`, because `previous` has that mode, and it cannot be undone",
      ];
}

function generatorProblems(option: string, generators: unknown, names: readonly string[]): string[] {
  const entries = isOptions(generators) && !isArbitrary(generators) ? Object.entries(generators) : [];
  if (entries.length === 0)
    return [
      `${option}: expected a fast-check arbitrary for each input, as in { ${names[0] ?? 'add'}: fc.nat() }`,
    ];
  return entries.flatMap(([name, generator]) => {
    if (!names.includes(name))
      return [`${option}.${name}: the definition has no such handler${spellingHint(name, names)}`];
    return isArbitrary(generator)
      ? []
      : [`${option}.${name}: expected a fast-check arbitrary, found ${formatValue(generator)}`];
  });
}

function isArbitrary(value: unknown): boolean {
  return typeof Object(value).generate === 'function';
}
