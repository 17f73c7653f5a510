// Turns the options for a definition into those for any state machine.

import fc from 'fast-check';
import { spellingHint } from '../../src/common/did-you-mean.ts';
import { CommandRefused, InvalidOptions } from '../../src/common/errors.ts';
import { callOf } from '../../src/definition/calls.ts';
import { type Definition, planOfDefinition } from '../../src/definition/define.ts';
import type { Plan } from '../../src/definition/plan.ts';
import { formatValue, isOptions } from '../../src/raft/option-validation.ts';
import { printedAsCall } from './instance/print.ts';
import { internalsOf, type UntypedStateMachine } from './instance/untyped-machine.ts';
import type { AnyStateMachine, UnderFaultsOptions } from './options.ts';
import { SKIPPED_IN_ROW_MAX } from './proposable-commands.ts';
import { type CallsOfBoth, mixedCalls } from './writes/mixed-calls.ts';

type AnyOptions = UnderFaultsOptions<AnyStateMachine>;

/**
 * Returns the options unchanged unless their `stateMachine` is a definition.
 *
 * @throws InvalidOptions
 */
export function withoutDefinition(given: object, { needsCommands = true } = {}): AnyOptions {
  const options: Readonly<Record<string, unknown>> = Object(given);
  const plan = planOfDefinition(options.stateMachine);
  if (plan === undefined) return given as AnyOptions;
  const { stateMachine, previous, commands, queries, invariant } = options;
  const deployed = planOfDefinition(previous);
  const problems = [
    ...(commands === undefined && !needsCommands
      ? []
      : generatorProblems('commands', commands, [...plan.commands.keys()])),
    ...(queries === undefined ? [] : generatorProblems('queries', queries, [...plan.queries.keys()])),
    ...(previous === undefined || deployed ? [] : ['previous: expected a definition']),
    ...(deployed === undefined ? [] : modeProblems(plan, deployed)),
    ...['model', 'codec', 'state']
      .filter((name) => options[name] !== undefined)
      .map((name) => `${name}: does not apply to a definition`),
  ];
  if (problems.length > 0) throw new InvalidOptions(problems);
  const oldCallers = plan.options.replicate === 'writes' ? deployed : undefined;
  return {
    ...options,
    stateMachine: (stateMachine as Definition).create,
    previous: (previous as Definition | undefined)?.create,
    commands: commands === undefined ? undefined : callsOf(plan, 'commands', commands as object, oldCallers),
    queries: queries === undefined ? undefined : callsOf(plan, 'queries', queries as object, oldCallers),
    invariant:
      typeof invariant === 'function'
        ? (machine: UntypedStateMachine) => invariant(internalsOf(machine)?.database.tables)
        : invariant,
  } as unknown as AnyOptions;
}

function modeProblems(plan: Plan, deployed: Plan): string[] {
  const [logsWrites, loggedWrites] = [plan, deployed].map(({ options }) => options.replicate === 'writes');
  const { max } = deployed.versions;
  if (loggedWrites && !logsWrites)
    return [
      "stateMachine: expected `replicate: 'writes'`, because `previous` has it, and it cannot be undone",
    ];
  if (logsWrites && !loggedWrites && plan.versions.max === max)
    return [
      `stateMachine: only a new version can activate \`replicate: 'writes'\`. Add \`${max + 1}: {}\` to \`versions\``,
    ];
  return [];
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

/** @param oldCallers - The definition whose schemas half of the callers use. */
function callsOf(
  plan: Plan,
  option: 'commands' | 'queries',
  generators: object,
  oldCallers: Plan | undefined,
): fc.Arbitrary<unknown> {
  const all = Object.entries(generators).map(([name, inputs]: [string, fc.Arbitrary<unknown>]) => {
    let skipped = 0;
    // A caller refuses an invalid input before any replica sees it.
    const isValid = (call: unknown): boolean => {
      skipped = call instanceof CommandRefused ? skipped + 1 : 0;
      if (skipped <= SKIPPED_IN_ROW_MAX) return skipped === 0;
      throw new InvalidOptions([`${option}.${name}: generates no valid input (${(call as Error).message})`]);
    };
    // With this, fast-check can also shrink a call that it has not generated in the same search.
    const inputOf = (call: unknown): unknown => {
      if (Array.isArray(call) && call[1] === name) return call[2];
      throw new Error('the call is of another handler');
    };
    if (oldCallers?.[option].has(name)) {
      const callsFor = (input: unknown): CallsOfBoth => ({
        current: callOrRefusal(plan, name, input),
        previous: callOrRefusal(oldCallers, name, input),
      });
      return mixedCalls(inputs, callsFor, inputOf).filter(isValid);
    }
    return inputs.map((input) => callOrRefusal(plan, name, input), inputOf).filter(isValid);
  });
  return fc.oneof(...all);
}

function callOrRefusal(plan: Plan, name: string, input: unknown): unknown {
  try {
    return printedAsCall(callOf(plan, name, input));
  } catch (error) {
    if (error instanceof CommandRefused) return error;
    throw error;
  }
}
