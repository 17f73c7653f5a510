import { useState } from 'preact/hooks';
import type { TableDescription } from '../../../../src/definition/protocol/inspection.ts';
import { formatCounted } from '../../../../src/tooling/quantities.ts';
import type { History, RowLine } from '../protocol.ts';
import type { Parameters } from './address.ts';
import { useErrand, useRead } from './calls.ts';
import {
  type Column,
  Command,
  Dialog,
  type Field,
  Filters,
  Json,
  Loaded,
  Notice,
  Pager,
  Table,
} from './parts.tsx';

const COLUMNS_MAX = 7;

export function Rows({
  table,
  parameters,
  hasArchive,
}: {
  table: TableDescription;
  parameters: Parameters;
  hasArchive: boolean;
}) {
  const { key, prefix, index, after } = parameters;
  const known = useRead('rows', { table: table.name, key, prefix, index, after });
  const [opened, setOpened] = useState<RowLine | null>(null);
  const indexes = [['', 'primary key'] as const, ...table.indexes.map((name) => [name, name] as const)];
  const fields: Field[] = [
    ...(indexes.length > 1 ? [{ name: 'index', label: 'Index', options: indexes }] : []),
    { name: 'key', label: 'Key' },
    { name: 'prefix', label: 'Prefix, in whole parts' },
  ];
  const keyColumn: Column<RowLine> = {
    title: 'Key',
    cell: (row) => (
      <button type="button" class="link" onClick={() => setOpened(row)}>
        {row.key || table.name}
      </button>
    ),
  };
  return (
    <>
      {table.kind === 'table' && <Filters fields={fields} />}
      <Loaded known={known}>
        {(page) => {
          const names = [...new Set(page.lines.flatMap((row) => row.fields.map(([name]) => name)))];
          const hidden = names.length - COLUMNS_MAX;
          return (
            <>
              <Table
                lines={page.lines}
                keyOf={(row) => row.key}
                empty="No row matches."
                columns={[keyColumn, ...names.slice(0, COLUMNS_MAX).map(columnOf)]}
              />
              {hidden > 0 && <p class="faint">Open a row to see {formatCounted(hidden, 'more field')}.</p>}
              <Pager page={page} noun="row" />
            </>
          );
        }}
      </Loaded>
      {opened && (
        <RowDialog table={table.name} row={opened} hasArchive={hasArchive} onClose={() => setOpened(null)} />
      )}
    </>
  );
}

function columnOf(title: string): Column<RowLine> {
  return { title, cell: ({ fields }) => fields.find(([name]) => name === title)?.[1] };
}

function RowDialog({
  table,
  row,
  hasArchive,
  onClose,
}: {
  table: string;
  row: RowLine;
  hasArchive: boolean;
  onClose: () => void;
}) {
  const [wantsHistory, setWantsHistory] = useState(false);
  const history = useErrand('history', wantsHistory ? { table, key: row.key } : null);
  const button = (
    <button type="button" class="main" onClick={() => setWantsHistory(true)}>
      Show history
    </button>
  );
  return (
    <Dialog title={`${table} ${row.key}`} onClose={onClose} action={hasArchive && !wantsHistory && button}>
      <Json value={row.value} />
      {wantsHistory && <h3>History, latest first</h3>}
      {wantsHistory && <Loaded known={history}>{(result) => <Changes {...result} />}</Loaded>}
      {!hasArchive && (
        <p class="faint">
          To see a row's history, start the console with <code>--backup ARCHIVE</code>.
        </p>
      )}
    </Dialog>
  );
}

function Changes({ entries, omitted, command }: History) {
  return (
    <>
      {entries.length === 0 && <p class="empty">No entry in the archive has changed this row.</p>}
      {entries.map(({ date, title, changes }, at) =>
        date === null ? (
          <Notice key={at} tone="warn" message={title} advice={null} />
        ) : (
          <div key={at} class="change">
            <b>{title}</b> <span class="faint">{date}</span>
            {changes.map((change) => (
              <div key={change} class="value">
                {change}
              </div>
            ))}
          </div>
        ),
      )}
      {omitted > 0 && (
        <p class="faint">
          The command also lists {formatCounted(omitted, 'earlier entry', 'earlier entries')}.
        </p>
      )}
      <Command text={command} />
    </>
  );
}
