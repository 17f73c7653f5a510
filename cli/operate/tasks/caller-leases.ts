import type { Admin } from '../../../src/client/index.ts';
import type { CallerLeases } from '../../../src/definition/protocol/inspection.ts';
import { sha256Of } from '../../../src/platform/bytes/digest.ts';
import { formatCount, formatCounted } from '../../../src/tooling/quantities.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import type { ClusterContext } from '../cluster/cluster-command.ts';
import { clusterViewOf } from '../cluster/cluster-view.ts';
import { InvalidInput } from '../cluster/failures.ts';
import { STATUS_TIMEOUT_MS } from '../cluster/status-report.ts';
import { Inspector } from '../inspection/inspector.ts';
import { StoreInspector } from '../inspection/store-inspector.ts';
import { askToConfirm } from './dead-task-command.ts';

/** The leases of one caller in one group. */
interface Holding extends CallerLeases {
  readonly kind: 'definition' | 'coordination';
  /** Ends those up to an id, and reports how many each step has ended. */
  end(idMax: number, onEnded: (count: number) => void): Promise<void>;
}

const REVOCATIONS_AT_ONCE = 100;

/** `kontiki tasks end-leases`. In a service, it covers the leases of the state machine, and those of keys and locks. */
export async function endLeases(
  admin: Admin,
  { caller, confirm }: { readonly caller: string; readonly confirm: string | undefined },
  context: ClusterContext,
): Promise<ExitCode> {
  const { output } = context;
  await using opened = new AsyncDisposableStack();
  const holdings = await holdingsOf(admin, caller, context, opened);
  const given =
    confirm
      ?.split('-')
      .slice(1, -1)
      .map((digits) => Number.parseInt(digits, 36)) ?? [];
  const isConfirmed = given.length === holdings.length && confirm === phraseFor(caller, given);
  const leases = holdings.reduce((sum, holding) => sum + holding.leases, 0);
  const phrase =
    leases === 0 ? null : phraseFor(caller, isConfirmed ? given : holdings.map(({ idMax }) => idMax));
  let ended = 0;
  const finish = (lines: readonly string[], code: ExitCode): ExitCode => {
    output.result({ caller, leases, phrase, ended }, lines);
    return code;
  };
  if (leases === 0)
    return finish([`Nothing was changed, because the caller ${caller} has no lease.`], exitCode.ok);
  if (!isConfirmed)
    return finish(
      [...describeHoldings(caller, holdings), ...askToConfirm(phrase, confirm, 'caller')],
      exitCode.refused,
    );
  const onEnded = (count: number): void => {
    ended += count;
    output.progress(() => `ended ${formatCount(ended)} of ${formatCounted(leases, 'lease')}`);
  };
  for (const [at, holding] of holdings.entries()) await holding.end(given[at] as number, onEnded);
  return finish([`Ended ${formatCounted(ended, 'lease')} of the caller ${caller}.`], exitCode.ok);
}

async function holdingsOf(
  admin: Admin,
  caller: string,
  context: ClusterContext,
  opened: AsyncDisposableStack,
): Promise<Holding[]> {
  const { connection, service, signal } = context;
  const inDefinition = (group: object = {}): Promise<Holding> =>
    ofDefinition(opened.use(new Inspector({ connection: { ...connection, ...group }, signal })), caller);
  const inStore = (): Promise<Holding> => ofStore(opened.use(new StoreInspector(context)), caller);
  const hasDefinition = async (group: Admin): Promise<boolean> => {
    const { members } = clusterViewOf(
      await group.status({ signal, timeoutMs: connection.requestTimeoutMs ?? STATUS_TIMEOUT_MS }),
    );
    // If no member has answered, the next call says why.
    return (
      members.every(({ status }) => status === null) ||
      members.some(({ status }) => status?.definition?.replicate === 'writes')
    );
  };
  if (service === null) return [await ((await hasDefinition(admin)) ? inDefinition() : inStore())];
  const machine = service.groups.find(({ group }) => group === 'machine');
  const isDefined = machine !== undefined && (await hasDefinition(admin.group(machine.group)));
  return [...(isDefined ? [await inDefinition(machine)] : []), await inStore()];
}

async function ofDefinition(inspector: Inspector, caller: string): Promise<Holding> {
  const end: Holding['end'] = async (idMax, onEnded) => {
    let after: number | undefined;
    for (let offset = 0; offset === 0 || after !== undefined; offset += 1) {
      const { ended, next } = await inspector.endLeases({
        action: 'end-leases',
        caller,
        idMax,
        after,
        offset,
      });
      onEnded(ended);
      after = next ?? undefined;
    }
  };
  return { kind: 'definition', ...(await inspector.describe('leases', { caller })), end };
}

async function ofStore(store: StoreInspector, caller: string): Promise<Holding> {
  if ((await store.sizes()) === null)
    throw new InvalidInput(
      "the group has no leases, because it runs neither kontiki/coordination nor a definition with `replicate: 'writes'`",
    );
  const ids = await store.leasesOf(caller);
  const end: Holding['end'] = async (idMax, onEnded) => {
    const chosen = ids.filter((id) => id <= idMax);
    for (let at = 0; at < chosen.length; at += REVOCATIONS_AT_ONCE) {
      const outcomes = await Promise.all(
        chosen.slice(at, at + REVOCATIONS_AT_ONCE).map((id) => store.revoke(id)),
      );
      onEnded(outcomes.filter(Boolean).length);
    }
  };
  return { kind: 'coordination', leases: ids.length, workers: 0, running: 0, idMax: ids.at(-1) ?? 0, end };
}

/** A phrase holds the greatest id in each group, so it stays valid after an interruption, and covers no lease that is granted later. */
function phraseFor(caller: string, idsMax: readonly number[]): string | null {
  if (!idsMax.every(Number.isSafeInteger)) return null;
  const hash = sha256Of(JSON.stringify([caller, idsMax])).slice(0, 6);
  return ['end', ...idsMax.map((id) => id.toString(36)), hash].join('-');
}

function describeHoldings(caller: string, holdings: readonly Holding[]): string[] {
  const parts = holdings.flatMap(({ kind, leases, workers, running }): [count: number, text: string][] => {
    if (kind === 'coordination')
      return [[leases, 'of keys and locks: the keys are deleted, and the locks released']];
    return [
      [workers, `of workers, with ${formatCounted(running, 'running task')}: each such attempt fails`],
      [leases - workers, 'of the state machine: its handler `leaseEnded` runs for each'],
    ];
  });
  return [
    `This will end the leases of the caller ${caller}:`,
    ...parts.flatMap(([count, text]) => (count === 0 ? [] : `  ${formatCounted(count, 'lease')} ${text}`)),
    'A holder that still runs learns of that only later, and until then only fencing stops it. Revoke the caller first, or it can take new leases.',
  ];
}
