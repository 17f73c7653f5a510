import { join, normalize } from 'node:path';
import { recoverService, type ServiceRecoverOptions } from '../../../src/service/backup/recover-service.ts';
import { RecoveryRefused } from '../../../src/storage/errors.ts';
import { recoverPrepared } from '../../../src/storage/offline/recover-cluster.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { invalidOption } from '../../option-values.ts';
import { printableJson } from '../cluster/output.ts';
import type { recover } from './commands.ts';
import { floorOptionsOf, lockOptionProblems, preparationOf } from './lock-options.ts';
import { formatNewCluster } from './new-cluster.ts';
import { offlineCommand } from './offline-command.ts';
import { type ListedCopy, quarantinesIn, unknownCopy } from './quarantined-copies.ts';
import { formatRecoveryReport } from './recovery-report.ts';
import { formatNewService, isStorage, newMembersOf, storageOf } from './service.ts';

/**
 * `kontiki recover`: reports which data may be lost and, once the operator confirms, creates a new cluster
 * from the surviving directories.
 */
export async function recoverCommand(
  args: ArgumentsOf<typeof recover>,
  env: CliEnvironment,
): Promise<ExitCode> {
  const { directories, out, group, confirm } = args;
  const survivors = directories.map(storageOf);
  const hasServiceLayout = survivors.some((path, at) => path !== directories[at]);
  // The error for a mistyped directory must name it, and not a `--member` that a service does not need.
  const isMistyped = args.member === undefined && !survivors.every(isStorage);
  const isService = args.service ?? (group === undefined && (hasServiceLayout || isMistyped));
  const problems = isService && group !== undefined ? ['expected --service or --group, found both'] : [];
  const members = newMembersOf(args.member, isService, env, problems);
  problems.push(...lockOptionProblems(args));
  const omit = (args.omit ?? []).map((text) => {
    const [, name, index] = /^(?:(\w+):)?(\d+)$/.exec(text) ?? [];
    if (index === undefined || (name !== undefined && !isService))
      problems.push(invalidOption('--omit', text, 'a log index'));
    return { group: name, index: Number(index) };
  });
  if (problems.length > 0) return refuse(env, 'recover', problems, 'created');
  return offlineCommand('recover', env, async (signal) => {
    const sources = args.quarantined
      ? await withQuarantined(directories, args.quarantined.map(normalize), signal)
      : { survivors };
    if (isService) {
      const options = { ...sources, out, members, signal, omit, confirm };
      return recoverWhole({ ...options, ...floorOptionsOf(args, env, signal) }, args.json === true, env);
    }
    const options = {
      ...sources,
      out,
      members,
      signal,
      group,
      omit: omit.map(({ index }) => index),
      confirm,
    };
    const { account, cluster } = await recoverPrepared(options, preparationOf(args, env, signal));
    const report = formatRecoveryReport(account);
    if (args.json) {
      const { phrase, isQuorum, last, omitted } = account;
      env.print(`${printableJson({ report, phrase, isQuorum, last, omitted, cluster })}\n`);
      return cluster === null ? exitCode.notConfirmed : exitCode.ok;
    }
    env.print(report);
    if (cluster === null) {
      env.print(askToConfirm(account.phrase, confirm));
      return exitCode.notConfirmed;
    }
    const { backend, shards } = account.chosen.identity;
    env.print(`\n${formatNewCluster(cluster, { out, backend, shards })}`);
    return exitCode.ok;
  });
}

/** Returns the survivors, with the named copies in place of the current data in each directory that has them. */
async function withQuarantined(
  directories: readonly string[],
  names: readonly string[],
  signal: AbortSignal,
): Promise<Pick<ServiceRecoverOptions, 'survivors' | 'quarantined'>> {
  const survivors: string[] = [];
  const all: ListedCopy[] = [];
  for (const directory of directories) {
    const copies = (await quarantinesIn(directory, signal)).copies.filter(({ kind }) => kind !== 'state');
    const named = copies.filter(({ name }) => names.includes(name));
    const folder = named.find(({ kind }) => kind === 'storage');
    if (named.length > (folder ? 1 : new Set(named.map(({ group }) => group)).size))
      throw new RecoveryRefused(
        'wrong-options',
        `--quarantined: name one storage of ${directory}, or one log of each group`,
      );
    survivors.push(folder === undefined ? storageOf(directory) : join(directory, folder.name));
    all.push(...copies);
  }
  for (const name of names) if (!all.some((one) => one.name === name)) throw unknownCopy(name, all);
  return { survivors, quarantined: names };
}

const GROUPS_MAY_DIFFER = `The groups may end at different moments
  Unlike a backup, a recovery cannot order them. A job may be recorded as done although its writes to another group
  are lost, and it is then not repeated. Check the results of the latest jobs.`;

async function recoverWhole(
  options: ServiceRecoverOptions,
  isJson: boolean,
  env: CliEnvironment,
): Promise<ExitCode> {
  const { accounts, phrase, service } = await recoverService(options);
  const report = [
    ...accounts.map(formatRecoveryReport),
    ...(accounts.length > 1 ? [GROUPS_MAY_DIFFER] : []),
  ].join('\n\n');
  const { backend = 'files', shards = 1 } = accounts[0]?.chosen.identity ?? {};
  if (isJson) {
    const groups = accounts.map(({ group, isQuorum, last, omitted }) => ({ group, isQuorum, last, omitted }));
    env.print(`${printableJson({ report, phrase, groups, service })}\n`);
  } else if (service === null) env.print(`${report}\n${askToConfirm(phrase, options.confirm)}`);
  else env.print(`${report}\n\n${formatNewService(service, { out: options.out, backend, shards })}`);
  return service === null ? exitCode.notConfirmed : exitCode.ok;
}

function askToConfirm(phrase: string, given: string | undefined): string {
  const wrongPhrase =
    given === undefined ? '' : `--confirm ${given} does not match the confirmation phrase of this report. `;
  return `\n${wrongPhrase}Nothing was changed. To accept this and continue, run the same command again with\n  --confirm ${phrase}\n`;
}
