// The steps of `kontiki upgrade` around the activation that changes a definition to `replicate: 'writes'`.
import type { Admin, MemberStatus } from '../../../src/client/index.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { type ClusterContext, DEPLOY_WAIT_MS, pause } from './cluster-command.ts';
import { clusterViewOf } from './cluster-view.ts';
import { divergenceOf, inGroup } from './diagnosis/diagnosis.ts';
import { advisedGroup } from './service-scope.ts';
import { STATUS_TIMEOUT_MS } from './status-report.ts';

const POLL_MS = 500;

/** Returns the members as they are before an activation. Slow members must not cause one without the check. */
export async function surveyMembers(admin: Admin, context: ClusterContext): Promise<Member[]> {
  const members = await membersOf(admin, context, STATUS_TIMEOUT_MS);
  return members.every(({ status }) => status === null) ? membersOf(admin, context, undefined) : members;
}

/**
 * Returns the first step that activating `version` needs, or null if that is no changeover. An interrupted changeover needs
 * only the wait for snapshots, and so does a sole member, which has no other to be compared with.
 */
export function changeoverAt(version: number, members: readonly Member[]): 'check' | 'wait' | null {
  const statuses = members.flatMap(({ status }) => status ?? []);
  const changed = statuses.find(({ definition }) => definition?.replicate === 'writes');
  if (changed !== undefined) {
    const isLatest = changed.definition?.changeoverIndex === changed.versions.active.index;
    return isLatest && replayingAmong(members).length > 0 ? 'wait' : null;
  }
  const begins = statuses.some(
    ({ definition, versions }) => definition?.awaitsActivation && version > versions.active.stateMachine,
  );
  if (!begins) return null;
  return members.length > 1 ? 'check' : 'wait';
}

/** The snapshots after a changeover would make a difference permanent that a restart with the earlier code can still undo. */
export async function checkAgreement(admin: Admin, context: ClusterContext): Promise<ExitCode> {
  const { output, signal } = context;
  output.step('comparing the members');
  const result = await admin.checkConsistency({ signal });
  if (result.verdict === 'agreed') return exitCode.ok;
  const isDiverged = result.verdict === 'diverged';
  const { message, advice } = isDiverged
    ? inGroup(divergenceOf(result), advisedGroup(context))
    : {
        message: `It is unknown whether the members agree: ${result.reason}.`,
        advice: 'Try again when all of them run.',
      };
  output.note('Nothing was activated.', message, advice);
  output.record({ error: { message, advice } }, []);
  return isDiverged ? exitCode.degraded : exitCode.unavailable;
}

/** Each member takes its snapshot by itself. Until then, its restart would run the old commands. */
export async function awaitSnapshots(
  version: number,
  admin: Admin,
  context: ClusterContext,
): Promise<ExitCode> {
  const { clock, connection, output } = context;
  const deadline = clock.now() + (connection.requestTimeoutMs ?? DEPLOY_WAIT_MS);
  const active = `Version ${version} is active, with replicate: 'writes'.`;
  for (let shown = ''; ; await pause(POLL_MS, context)) {
    const awaited = replayingAmong(await membersOf(admin, context, STATUS_TIMEOUT_MS)).join(', ');
    if (awaited === '') {
      output.result({ version, handlersMayChange: true }, [`${active} Handlers may now change.`]);
      return exitCode.ok;
    }
    if (clock.now() >= deadline) {
      const advice = `Timed out while waiting for a snapshot on ${awaited}. Change no handler until this command has succeeded.`;
      output.result({ version, handlersMayChange: false }, [active, advice]);
      return exitCode.unavailable;
    }
    if (awaited !== shown) output.step(`waiting for a snapshot on ${awaited}`);
    shown = awaited;
  }
}

type Member = Pick<MemberStatus, 'id' | 'address' | 'status'>;

async function membersOf(
  admin: Admin,
  { signal }: ClusterContext,
  timeoutMs: number | undefined,
): Promise<Member[]> {
  const { members } = clusterViewOf(await admin.status({ signal, timeoutMs }));
  return members.filter(({ membership }) => membership !== 'none');
}

/** A member that does not answer may lack its snapshot too. */
function replayingAmong(members: readonly Member[]): string[] {
  return members
    .filter(({ status }) => !status?.definition?.handlersMayChange)
    .map(({ id, address }) => id || address);
}
