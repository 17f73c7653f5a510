import { InvalidOptions, KontikiError } from '../../../src/common/errors.ts';
import { hideCredentials } from '../../../src/platform/hidden-credentials.ts';
import { FileRefused } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { withoutSecrets } from '../../secrets.ts';
import { withGroup } from './diagnosis/diagnosis.ts';

/** Thrown by a command whose arguments are invalid, before it has changed anything. */
export class InvalidInput extends Error {
  readonly problems: readonly string[];
  constructor(...problems: readonly string[]) {
    super(problems.join('; '));
    this.name = 'InvalidInput';
    this.problems = problems;
  }
}

/** A failure in the command itself, such as a full disk, as opposed to one that the cluster reported. */
export class CommandFailed extends KontikiError {
  readonly code: string;
  readonly reason: string;
  readonly outcomeKnown = true;
  constructor(code: string, message: string, options: { readonly reason: string; readonly cause?: unknown }) {
    super(message, options);
    this.code = code;
    this.reason = options.reason;
  }
}

/** Why a command failed. With `--json`, it is printed under the key `error`. */
export interface Failure {
  /** The error's `code`, as listed in docs/reference/errors.md, or `KONTIKI_INVALID_INPUT`. */
  readonly code: string;
  readonly reason: string | null;
  readonly message: string;
  /** The recommended next step, or null if the message says so. */
  readonly advice: string | null;
  readonly exitCode: ExitCode;
}

/** The reasons for which a call did not reach a cluster that could serve it, with the advice for each. */
const UNAVAILABLE: ReadonlyMap<string | null, string> = new Map([
  ['timed-out', 'Run `kontiki status` to see which members answer, or raise --timeout.'],
  [
    'not-trusted',
    'Check KONTIKI_SECRET. With certificates, check --ca, --cert and --key (or KONTIKI_CERTS), and the ids in --endpoints.',
  ],
  ['not-admin', 'Pass an admin certificate and its key with --cert and --key.'],
  [
    'not-secure',
    'Set KONTIKI_SECRET, pass --ca, --cert and --key, or open the members with `serveAdmin: { insecure: true }`.',
  ],
  ['not-enabled', 'Open the members with `serveAdmin`: see docs/reference/admin.md.'],
  [
    'unknown-group',
    'Check --group. If a group of a service has stopped, `--group default` still reaches its keys.',
  ],
  ['not-served', 'Check --group, and that the members were opened with `serveClients`.'],
  ['other-version', 'Use the release of `kontiki` that the cluster runs.'],
  ['other-receiver', 'Check the ids and addresses in --endpoints.'],
  ['cluster-changed', 'Check that all of --endpoints belong to one cluster.'],
]);

/** The advice for refusals whose message does not name the command or option that helps. */
const REFUSED: ReadonlyMap<string | null, string> = new Map([
  ['not-allowed', 'Use a credential with that grant, from `kontiki credential`.'],
  ['newcomer-not-heard', 'Start the new server first. `kontiki status` lists the servers that ask to join.'],
  ['change-in-progress', 'Wait for that change, or stop it with `kontiki member abort`.'],
  [
    'migration-failed',
    'Correct the data or the migration, and check with --dry-run. The cluster still runs the old version.',
  ],
  ['would-lose-quorum', '`kontiki status` shows who is down. --force starts the change anyway.'],
]);

export const adviceOnTargets =
  'Name one cluster with --endpoints and --group, or unset the variable. For hosts that belong together but share no group, pass --allow-unrelated-hosts.';

/** The reasons for which the settings name no single cluster, with the advice for each. */
const WRONG_TARGET: ReadonlyMap<string | null, string> = new Map([
  ['mixed-clusters', `Nothing was changed. ${adviceOnTargets}`],
  [
    'wrong-cluster',
    'Nothing was changed. Check the endpoints and the group. After a restore, update the cluster id.',
  ],
]);

/** Returns null unless the error is about the command's input. */
export function inputProblemsOf(error: unknown): readonly string[] | null {
  if (error instanceof FileRefused) return [error.message];
  return error instanceof InvalidInput || error instanceof InvalidOptions ? error.problems : null;
}

/** Returns the message and exit code for an error, or null if the error is unexpected, and so is a bug. */
export function failureOf(error: unknown, command: string, group?: string): Failure | null {
  const problems = inputProblemsOf(error);
  if (problems !== null) {
    return {
      code: 'KONTIKI_INVALID_INPUT',
      reason: null,
      message: withoutSecrets(hideCredentials(problems.map(inTermsOfFlags).join('; '))),
      advice: `Nothing was changed. See \`kontiki ${command} --help\` for usage.`,
      exitCode: exitCode.badInput,
    };
  }
  if (!(error instanceof KontikiError)) return null;
  const reason = 'reason' in error && typeof error.reason === 'string' ? error.reason : null;
  const failure = { code: error.code, reason, message: withoutSecrets(error.message) };
  if (!error.outcomeKnown) {
    const advice =
      'The operation may have taken effect, or may still do so. Check its effect before you repeat it.';
    return { ...failure, advice, exitCode: exitCode.outcomeUnknown };
  }
  const onTarget = WRONG_TARGET.get(reason);
  if (onTarget !== undefined) return { ...failure, advice: onTarget, exitCode: exitCode.badInput };
  const advice = UNAVAILABLE.get(reason) ?? REFUSED.get(reason) ?? null;
  return {
    ...failure,
    advice: advice && withGroup(advice, group),
    exitCode: UNAVAILABLE.has(reason) ? exitCode.unavailable : exitCode.refused,
  };
}

/** Rewrites a problem that `connect` found in its options, so that it names the flag instead of the option. */
function inTermsOfFlags(problem: string): string {
  return problem
    .replace(/^members(\[\d+\])?(\.\w+)?:/, '--endpoints:')
    .replace(/^(?:tls\.)?(group|ca|cert|key|from):/, '--$1:')
    .replace(/^(?:add|remove|replace|promote|demote)\[\d+\][.\w]*: /, '')
    .replace(/^clusterId:/, '--cluster-id or clusterId:')
    .replace(/^tls:/, '--ca, --cert or --key:')
    .replace('with `tls`', 'with TLS');
}
