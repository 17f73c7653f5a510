import { AdminRefused } from '../../../src/client/index.ts';
import { dateOf } from '../../../src/transport/tcp/tls/tls-expiry.ts';
import type { ArgumentsOf } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { durationOption } from '../../option-values.ts';
import { adminCommand } from './admin-command.ts';
import { pause } from './cluster-command.ts';
import type { ClusterView } from './cluster-view.ts';
import type { status } from './commands.ts';
import { failureOf, InvalidInput } from './failures.ts';
import { readStatus, type StatusReport } from './status-report.ts';
import { formatStatus } from './status-text.ts';

const INTERVAL_MS_MIN = 100;
const CLEAR_SCREEN = '\x1b[H\x1b[2J';

const EXIT_CODES = { healthy: exitCode.ok, degraded: exitCode.degraded, unavailable: exitCode.unavailable };

/** `kontiki status`: shows the problems, the queues and the members of a running cluster. */
export function statusCommand(args: ArgumentsOf<typeof status>, env: CliEnvironment): Promise<ExitCode> {
  return adminCommand('status', args, env, async (admin, context) => {
    const { output, clock } = context;
    let { service } = context;
    let isService = args.service === true || service !== null;
    const problems: string[] = [];
    const intervalMs = durationOption('--interval', args.interval, problems);
    if (intervalMs < INTERVAL_MS_MIN) problems.push(`--interval: expected at least ${INTERVAL_MS_MIN}ms`);
    if (problems.length > 0) throw new InvalidInput(...problems);
    const refresh = (json: object, lines: readonly string[]): void => {
      const time = timeOf(clock.wall());
      if (env.isOutputTerminal && !output.isJson) env.print(CLEAR_SCREEN);
      output.record({ time, ...json }, [time, ...lines, '']);
    };
    for (let isFirst = true; ; isFirst = false) {
      try {
        if (isService && (!isFirst || service === null))
          service = (await context.findService().catch(() => null)) ?? service;
        const report = await readStatus(admin, args, { ...context, service });
        const [json, lines] = [jsonOf(report), formatStatus(report, args.verbose === true, clock.wall())];
        isService ||= report.isService;
        if (!args.watch) {
          output.result({ time: timeOf(clock.wall()), ...json }, lines);
          return EXIT_CODES[report.health];
        }
        refresh(json, lines);
      } catch (error) {
        // The settings have worked before, so the refusal may pass, as when a host has not opened the group yet.
        const failure = !isFirst && error instanceof AdminRefused ? failureOf(error, 'status') : null;
        if (failure === null) throw error;
        const { exitCode: _, ...details } = failure;
        refresh({ health: 'unavailable', error: details }, [details.message, details.advice ?? '']);
      }
      await pause(intervalMs, context);
    }
  });
}

function jsonOf({ isService, groups, ...report }: StatusReport): object {
  const partsOf = ({ reference, leader, members }: ClusterView): object => ({
    clusterId: reference?.clusterId ?? null,
    leader,
    members,
  });
  const parts = isService ? { groups: groups.map((one) => ({ group: one.group, ...partsOf(one) })) } : {};
  return { ...report, ...partsOf(groups[0]), clusterId: report.clusterId, ...parts };
}

const timeOf = (nowMs: number): string => dateOf(Math.floor(nowMs / 1000) * 1000);
