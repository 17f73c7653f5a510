// The keys, locks and jobs of `kontiki/coordination`.
import { useState } from 'preact/hooks';
import type { JobLine, KeyLine } from '../protocol.ts';
import type { Parameters } from './address.ts';
import { useRead } from './calls.ts';
import { Dialog, Filters, Json, Loaded, Mark, Pager, Table } from './parts.tsx';

const PREFIX = [{ name: 'prefix', label: 'Prefix' }];

export function Keys({ parameters: { prefix, after } }: { parameters: Parameters }) {
  const [opened, setOpened] = useState<KeyLine | null>(null);
  const keyOf = (line: KeyLine) => (
    <button type="button" class="link" onClick={() => setOpened(line)}>
      {line.key}
    </button>
  );
  return (
    <>
      <Filters fields={PREFIX} />
      <Loaded known={useRead('keys', { prefix, after })}>
        {(page) => (
          <>
            <Table
              lines={page.lines}
              keyOf={({ key }) => key}
              empty="No key matches."
              columns={[
                { title: 'Key', cell: keyOf },
                {
                  title: 'Value',
                  kind: 'wide',
                  cell: ({ value }) => <span class="value">{value.short}</span>,
                },
                { title: 'Version', kind: 'number', cell: ({ version }) => version },
                { title: 'Lease', kind: 'number', cell: ({ lease }) => lease },
              ]}
            />
            <Pager page={page} noun="key" />
          </>
        )}
      </Loaded>
      {opened && (
        <Dialog title={opened.key} onClose={() => setOpened(null)}>
          <Json value={opened.value} />
        </Dialog>
      )}
    </>
  );
}

export function Locks({ parameters: { prefix, after } }: { parameters: Parameters }) {
  return (
    <>
      <Filters fields={PREFIX} />
      <Loaded known={useRead('locks', { prefix, after })}>
        {(page) => (
          <>
            <Table
              lines={page.lines}
              keyOf={({ name }) => name}
              empty="No matching lock is held."
              columns={[
                { title: 'Lock', cell: ({ name }) => <b>{name}</b> },
                {
                  title: 'Held by',
                  kind: 'wide',
                  cell: ({ holders }) => holders.map((one) => <div key={one}>{one}</div>),
                },
                { title: 'Waiting', kind: 'number', cell: ({ waiting }) => waiting },
              ]}
            />
            <Pager page={page} noun="lock" />
          </>
        )}
      </Loaded>
    </>
  );
}

export function Jobs() {
  const lastOf = ({ last }: JobLine) =>
    last && (
      <>
        <Mark tone={last.result === 'succeeded' ? 'good' : 'bad'}>{last.result}</Mark>
        <small>{last.date}</small>
        {last.error !== null && <small class="error">{last.error}</small>}
      </>
    );
  return (
    <Loaded known={useRead('jobs', {})}>
      {(jobs) => (
        <Table
          lines={jobs}
          keyOf={({ name }) => name}
          empty="No job has been scheduled."
          columns={[
            { title: 'Job', cell: ({ name }) => <b>{name}</b> },
            { title: 'Schedule', cell: ({ schedule }) => schedule },
            { title: 'State', cell: ({ state }) => state },
            { title: 'Instances', kind: 'number', cell: ({ instances }) => instances },
            { title: 'Last run', kind: 'wide', cell: lastOf },
            { title: 'Next run', kind: 'wide', cell: ({ next }) => next },
          ]}
        />
      )}
    </Loaded>
  );
}
