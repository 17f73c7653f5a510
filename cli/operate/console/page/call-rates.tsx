import { formatCount, formatCounted } from '../../../../src/tooling/quantities.ts';
import { formatAge, formatDate } from '../../cluster/ages.ts';
import type { CallLine, Snapshot } from '../protocol.ts';
import { Bar } from './members.tsx';
import { formatRate } from './numbers.ts';
import { Card, type Column, Mark, Notice, Table } from './parts.tsx';

const EXPIRES_SOON_MS = 7 * 86_400_000;
const OUTCOMES = { ok: 'Succeeded', refused: 'Refused', failed: 'Failed', repeated: 'Repeated' };

export function CallRates({ snapshot }: { snapshot: Snapshot }) {
  const { failingTimers, callers, dateMs, has } = snapshot;
  const expiryOf = ({ expiresAt }: Snapshot['callers'][number]) => {
    if (expiresAt === null) return <span class="faint">no known expiry</span>;
    const text = `in ${formatAge(expiresAt - dateMs)}, at ${formatDate(expiresAt)}`;
    return expiresAt - dateMs < EXPIRES_SOON_MS ? <Mark tone="warn">{text}</Mark> : text;
  };
  return (
    <>
      <h1 class="unseen">Calls</h1>
      {has.definition && <Rates snapshot={snapshot} />}
      <div class="pair">
        <Card title="Connected callers">
          <Table
            lines={callers}
            keyOf={({ name }) => name}
            empty="No caller with a credential of its own is connected."
            columns={[
              { title: 'Caller', cell: ({ name }) => <b>{name}</b> },
              { title: 'Credential expires', kind: 'wide', cell: expiryOf },
            ]}
          />
        </Card>
        {has.definition && (
          <Card title="Failing timers">
            {failingTimers === null ? (
              <p class="empty">No member reports a failing timer.</p>
            ) : (
              <Notice
                tone="bad"
                message={`${formatCounted(failingTimers.count, 'timer is', 'timers are')} failing. The timer ${failingTimers.example.name} has had ${formatCounted(failingTimers.example.attempts, 'attempt')}.`}
                advice={null}
              >
                <small class="error">{failingTimers.example.message}</small>
              </Notice>
            )}
          </Card>
        )}
      </div>
    </>
  );
}

function Rates({ snapshot: { calls, unmeasured, queues } }: { snapshot: Snapshot }) {
  const rateOf = ({ outcomes }: CallLine): number =>
    Object.values(outcomes).reduce((sum, one) => sum + one.perSecond, 0);
  const peak = Math.max(1, ...calls.map(rateOf));
  const isOwn = ({ name }: CallLine): boolean =>
    !name.startsWith('#') && !queues.some((one) => one.name === name);
  const kindOf = (line: CallLine): string => {
    if (isOwn(line) || line.name === '#undeclared') return line.kind;
    return `${line.kind} of ${line.name === '#lease' ? 'leases' : "the queue's workers"}`;
  };
  const columnOf = ([outcome, title]: [string, string]): Column<CallLine> => ({
    title,
    kind: 'number',
    cell({ outcomes }) {
      const { total = 0, perSecond = 0 } = outcomes[outcome] ?? {};
      if (total === 0) return null;
      return (
        <>
          {outcome === 'failed' ? <Mark tone="bad">{formatCount(total)}</Mark> : formatCount(total)}
          <small>{formatRate(perSecond)}/s</small>
        </>
      );
    },
  });
  return (
    <Card
      title="Commands and queries"
      aside={<span class="faint">The totals count from each member's start</span>}
    >
      {unmeasured.map((one) => (
        <Notice key={one.message} tone="info" {...one} />
      ))}
      <Table
        lines={calls.toSorted((a, b) => Number(isOwn(b)) - Number(isOwn(a)) || a.name.localeCompare(b.name))}
        keyOf={({ kind, name }) => `${kind} ${name}`}
        empty="No member reports a call."
        columns={[
          {
            title: 'Name',
            cell: (line) => (
              <>
                <b>{line.name}</b>
                <small>{kindOf(line)}</small>
              </>
            ),
          },
          {
            title: 'Calls per second',
            kind: 'wide',
            cell: (line) => (
              <div class="rate">
                <Bar share={rateOf(line) / peak} />
                {formatRate(rateOf(line))}
              </div>
            ),
          },
          ...Object.entries(OUTCOMES).map(columnOf),
        ]}
      />
    </Card>
  );
}
