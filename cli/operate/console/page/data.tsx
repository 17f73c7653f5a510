import type { TableDescription } from '../../../../src/definition/protocol/inspection.ts';
import { formatCounted } from '../../../../src/tooling/quantities.ts';
import { formatBytes } from '../../cluster/formats.ts';
import type { Snapshot } from '../protocol.ts';
import { linkTo, type Parameters } from './address.ts';
import { useRead } from './calls.ts';
import { Card, Loaded, Notice } from './parts.tsx';
import { Rows } from './rows.tsx';
import { Jobs, Keys, Locks } from './store.tsx';

export function Data({ snapshot, parameters }: { snapshot: Snapshot; parameters: Parameters }) {
  const { has, cannot } = snapshot;
  const tables = useRead('tables', has.tables ? {} : null);
  const { result: sizes } = useRead('store', has.store ? {} : null);
  const all = tables.result?.toSorted((a, b) => Number(a.isQueue) - Number(b.isQueue));
  const part = parameters.part ?? (has.tables ? undefined : 'keys');
  const table = part === undefined ? all?.find(({ name }) => name === (parameters.table ?? name)) : undefined;
  const entry = (label: string, target: Parameters, isCurrent: boolean, detail?: string | null) => (
    <a key={label} href={linkTo('data', target)} aria-current={isCurrent}>
      <b>{label}</b>
      <small>{detail}</small>
    </a>
  );
  const content = () => {
    if (part === 'jobs') return <Jobs />;
    if (cannot.read) return <Notice tone="info" {...cannot.read} />;
    if (part === 'keys') return <Keys parameters={parameters} />;
    if (part === 'locks') return <Locks parameters={parameters} />;
    if (table !== undefined)
      return <Rows key={table.name} table={table} parameters={parameters} hasArchive={has.archive} />;
    return <Loaded known={tables}>{() => <p class="empty">There is no such table.</p>}</Loaded>;
  };
  return (
    <div class="data">
      <h1 class="unseen">Data</h1>
      <nav class="card shelf" aria-label="Data">
        {has.tables && <h2>Tables</h2>}
        {all?.map((one) => entry(one.name, { table: one.name }, one === table, sizeOf(one)))}
        {has.store && (
          <>
            <h2>Coordination</h2>
            {entry(
              'Keys',
              { part: 'keys' },
              part === 'keys',
              sizes && `${formatCounted(sizes.keys, 'key')}, ${formatBytes(sizes.storeBytes)}`,
            )}
            {entry(
              'Locks',
              { part: 'locks' },
              part === 'locks',
              sizes && formatCounted(sizes.lockRequests, 'request'),
            )}
            {entry('Jobs', { part: 'jobs' }, part === 'jobs')}
          </>
        )}
      </nav>
      <Card title={table?.name ?? { keys: 'Keys', locks: 'Locks', jobs: 'Jobs' }[part as string] ?? 'Tables'}>
        {content()}
      </Card>
    </div>
  );
}

function sizeOf({ kind, isQueue, rows, bytes }: TableDescription): string {
  return kind === 'cell'
    ? 'a cell'
    : `${formatCounted(rows, isQueue ? 'task' : 'row')}, ${formatBytes(bytes)}`;
}
