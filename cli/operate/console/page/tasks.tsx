import { useState } from 'preact/hooks';
import type { QueueStatus } from '../../../../src/common/status/node-status.ts';
import { formatCount } from '../../../../src/tooling/quantities.ts';
import { needsScan, type Snapshot, type TaskLine, type TaskQuery } from '../protocol.ts';
import { ActionButton, type OnAction } from './action.tsx';
import { linkWith, type Parameters } from './address.ts';
import { useActionCount, useErrand, useRead } from './calls.ts';
import { Card, Dialog, Filters, Json, Loaded, Notice, Pager, Prose, Table } from './parts.tsx';

const STATES = ['waiting', 'running', 'dead'] as const;
const FILTERS = [
  { name: 'id', label: 'Id' },
  { name: 'taskGroup', label: 'Group' },
  { name: 'error', label: 'Error contains' },
];

export function Tasks(props: {
  snapshot: Snapshot;
  queue: QueueStatus;
  parameters: Parameters;
  onAction: OnAction;
}) {
  const { snapshot, queue, parameters, onAction } = props;
  const { state, taskGroup, id, error, after } = parameters;
  const selection = { queue: queue.name, taskGroup, id, error };
  const suffix = (taskGroup ?? id ?? error) === undefined ? 'all' : 'matching';
  if (snapshot.cannot.read)
    return (
      <Card title="Tasks">
        <Notice tone="info" {...snapshot.cannot.read} />
      </Card>
    );
  const buttons = queue.dead > 0 && (state ?? 'dead') === 'dead' && (
    <div class="buttons">
      <ActionButton
        action={{ action: 'retry', ...selection }}
        label={`Retry ${suffix} dead`}
        onAction={onAction}
      />
      <ActionButton
        action={{ action: 'delete', ...selection }}
        label={`Delete ${suffix} dead`}
        onAction={onAction}
      />
    </div>
  );
  return (
    <Card title={`Tasks of ${queue.name}`} aside={buttons}>
      <div class="toolbar">
        <nav class="segments" aria-label="State">
          <a href={linkWith({ state: undefined })} aria-current={state === undefined}>
            all
          </a>
          {STATES.map((one) => (
            <a key={one} href={linkWith({ state: one })} aria-current={state === one}>
              {one} <b>{formatCount(queue[one])}</b>
            </a>
          ))}
        </nav>
        <Filters fields={FILTERS} />
      </div>
      <TaskList query={{ ...selection, state, after }} onAction={onAction} />
    </Card>
  );
}

function TaskList({ query, onAction }: { query: TaskQuery; onAction: OnAction }) {
  const [opened, setOpened] = useState<TaskLine | null>(null);
  const [searches, setSearches] = useState(0);
  const isScan = needsScan(query);
  const live = useRead('tasks', isScan ? null : query);
  const found = useErrand('search', isScan ? query : null, searches + useActionCount());
  const { queue } = query;
  const actionsOf = ({ id, state, token }: TaskLine) => (
    <>
      {token !== null && <ActionButton action={{ action: 'stop', queue, id, token }} onAction={onAction} />}
      {state === 'dead' && <ActionButton action={{ action: 'retry', queue, id }} onAction={onAction} />}
      {state === 'dead' && <ActionButton action={{ action: 'delete', queue, id }} onAction={onAction} />}
    </>
  );
  return (
    <>
      {found.result && (
        <p class="faint">
          This search does not update itself.{' '}
          <button type="button" class="link" onClick={() => setSearches(searches + 1)}>
            Search again
          </button>
        </p>
      )}
      <Loaded known={isScan ? found : live}>
        {(page) => (
          <>
            <Table
              lines={page.lines}
              keyOf={({ id }) => id}
              empty="No task matches."
              columns={[
                {
                  title: 'Task',
                  cell: (task) => (
                    <>
                      <button type="button" class="link" onClick={() => setOpened(task)}>
                        {task.id}
                      </button>
                      {task.group !== null && <small>{task.group}</small>}
                    </>
                  ),
                },
                {
                  title: 'State and last error',
                  kind: 'wide',
                  cell: ({ summary, error }) => (
                    <>
                      {summary}
                      {error !== null && <small class="error">{error}</small>}
                    </>
                  ),
                },
                {
                  title: 'Payload',
                  kind: 'wide',
                  cell: ({ payload }) => <span class="value">{payload.short}</span>,
                },
                { title: 'Attempts', kind: 'number', cell: ({ attempts }) => attempts },
                { title: 'Age', kind: 'number', cell: ({ age }) => age },
                { title: 'Actions', kind: 'actions', cell: actionsOf },
              ]}
            />
            <Pager page={page} noun="task" />
          </>
        )}
      </Loaded>
      {opened && <TaskDialog {...opened} onClose={() => setOpened(null)} />}
    </>
  );
}

function TaskDialog({
  id,
  summary,
  advice,
  attempts,
  error,
  payload,
  onClose,
}: TaskLine & { onClose: () => void }) {
  return (
    <Dialog title={`Task ${id}`} onClose={onClose}>
      <p>{`It is ${summary}. Attempts: ${attempts}.`}</p>
      {advice && (
        <p class="faint">
          <Prose text={advice} />
        </p>
      )}
      {error !== null && <h3>Last error</h3>}
      {error !== null && <Json value={{ short: error, json: error.split('\n') }} />}
      <h3>Payload</h3>
      <Json value={payload} />
    </Dialog>
  );
}
