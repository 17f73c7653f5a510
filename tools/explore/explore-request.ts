import type { ArgumentsOf } from '../../cli/command.ts';
import { type CliEnvironment, FileRefused } from '../../cli/environment.ts';
import { durationOption, integerOption, invalidOption, SEED_MAX } from '../../cli/option-values.ts';
import { randomScope } from '../../lab/kontiki-tests/explore/random/random-scope.ts';
import { type Budgets, budgetNames, type Scope } from '../../lab/kontiki-tests/explore/scope.ts';
import { scopes } from '../../lab/kontiki-tests/explore/scopes.ts';
import { parseTrace } from '../../lab/kontiki-tests/explore/trace.ts';
import { mutants } from '../../lab/kontiki-tests/zoo/mutants.ts';
import { spellingHint } from '../../src/common/did-you-mean.ts';
import type { explore } from './definition.ts';

/** The validated arguments of `npm run explore`. */
export interface ExploreRequest {
  /** The selected scopes, with the budgets from the command line. */
  readonly scopes: readonly Scope[];
  readonly timeMs: number;
  readonly statesMax: number;
  /** The seeds of the random runs, or null for an exhaustive search. */
  readonly random: { readonly seed: number; readonly runs: number } | null;
  readonly out: string;
  readonly mutant: string | null;
  readonly replay: { readonly scope: Scope; readonly steps: readonly string[] } | null;
}

const BUDGET_MAX = 100;

export function exploreRequest(
  args: ArgumentsOf<typeof explore>,
  env: CliEnvironment,
): ExploreRequest | { readonly problems: readonly string[] } {
  const problems = conflicts(args);
  const budgets = budgetsOf(args.budget ?? [], problems);
  const named =
    args.scopes.length === 0
      ? scopes
      : [...new Set(args.scopes)].flatMap((name) => scopeNamed(name, problems) ?? []);
  const request = {
    scopes: named.map((scope) => ({ ...scope, budgets: { ...scope.budgets, ...budgets } })),
    timeMs: durationOption('--time', args.time, problems),
    statesMax:
      args.states === undefined
        ? Number.POSITIVE_INFINITY
        : integerOption('--states', args.states, 1, 1e9, problems),
    random: args.random
      ? {
          seed: integerOption('--seed', args.seed ?? '1', 0, SEED_MAX, problems),
          runs: integerOption('--runs', args.runs ?? '1000', 1, 1e9, problems),
        }
      : null,
    out: args.out,
    mutant: args.mutant ?? null,
    replay: args.replay === undefined ? null : readTrace(args.replay, env, problems),
  };
  if (args.mutant !== undefined) checkMutant(args.mutant, problems);
  return problems.length > 0 ? { problems } : request;
}

function conflicts(args: ArgumentsOf<typeof explore>): string[] {
  const { list, zoo, replay, mutant, scopes, budget, random } = args;
  const problems: string[] = [];
  if (
    random &&
    (scopes.length > 0 || [list, zoo, replay, budget, args.states].some((one) => one !== undefined))
  )
    problems.push('--random takes no scopes, and none of --list, --zoo, --replay, --budget and --states');
  if (!random && (args.seed ?? args.runs) !== undefined) problems.push('--seed and --runs need --random');
  if ([list, zoo, replay].filter((mode) => mode !== undefined).length > 1)
    problems.push('use only one of --list, --zoo and --replay');
  if (mutant !== undefined && (list || zoo)) problems.push('--mutant cannot be used with --list or --zoo');
  // A smaller budget can put a milestone out of reach, which would count as finding every mutant.
  if (zoo && budget !== undefined)
    problems.push('--zoo uses the budgets of the scopes, so it takes no --budget');
  if (replay !== undefined && (scopes.length > 0 || budget !== undefined))
    problems.push(
      '--replay takes no scopes and no --budget: the trace names its scope, and budgets do not apply',
    );
  return problems;
}

function budgetsOf(texts: readonly string[], problems: string[]): Budgets {
  const entries = texts.map((text) => {
    const [, name, value = ''] = /^([^=]*)=(.*)$/.exec(text) ?? [];
    if (budgetNames.some((known) => known === name))
      return [name, integerOption(`--budget ${name}`, value, 0, BUDGET_MAX, problems)];
    problems.push(
      invalidOption('--budget', text, `name=n with one of these names: ${budgetNames.join(', ')}`),
    );
    return [];
  });
  return Object.fromEntries(entries);
}

function scopeNamed(name: string, problems: string[]): Scope | null {
  const scope = scopes.find((one) => one.name === name);
  if (scope === undefined)
    problems.push(
      `there is no scope named ${name}; the scopes are ${scopes.map((one) => one.name).join(', ')}`,
    );
  return scope ?? null;
}

function checkMutant(name: string, problems: string[]): void {
  const mutant = mutants.find((one) => one.name === name);
  const known = mutants.map((one) => one.name);
  if (mutant === undefined) problems.push(`there is no mutant named ${name}${spellingHint(name, known)}`);
  else if (!mutant.file.startsWith('src/raft/'))
    problems.push(
      `the mutant ${name} changes ${mutant.file}, but explore runs only the Raft core in src/raft`,
    );
}

function readTrace(path: string, env: CliEnvironment, problems: string[]): ExploreRequest['replay'] {
  try {
    const trace = parseTrace(env.readText(path));
    if (trace === null)
      throw new FileRefused(`${path}: expected a trace, which begins with a line such as "scope figure-8"`);
    const seed = /^random-(\d{1,15})$/.exec(trace.scope)?.[1];
    const scope = seed === undefined ? scopeNamed(trace.scope, problems) : randomScope(Number(seed));
    return scope && { scope, steps: trace.steps };
  } catch (error) {
    if (!(error instanceof FileRefused)) throw error;
    problems.push(error.message);
    return null;
  }
}
