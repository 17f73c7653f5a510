import { useState } from 'preact/hooks';
import type { QueueStatus } from '../../../../src/common/status/node-status.ts';
import type {
  BusyGroups,
  WorkerList,
  WorkerSummary,
} from '../../../../src/definition/protocol/inspection.ts';
import { formatCount, formatCounted } from '../../../../src/tooling/quantities.ts';
import { formatAge } from '../../cluster/ages.ts';
import type { Action, Snapshot } from '../protocol.ts';
import { ActionButton, ActionDialog, type OnAction } from './action.tsx';
import { linkTo, type Parameters } from './address.ts';
import { useRead } from './calls.ts';
import { Chart } from './chart.tsx';
import { Card, Loaded, Mark, Notice, Table } from './parts.tsx';
import { Tasks } from './tasks.tsx';

const LINES_SHOWN = 4;

export function Queues({ snapshot, parameters }: { snapshot: Snapshot; parameters: Parameters }) {
  const { queues, cannot } = snapshot;
  const [action, setAction] = useState<Action | null>(null);
  const queue = queues.find(({ name }) => name === (parameters.queue ?? name));
  const missing =
    queues.length === 0 ? 'No member reports a queue.' : `There is no queue ${parameters.queue}.`;
  return (
    <>
      <h1 class="unseen">Queues</h1>
      {cannot.act && <Notice tone="info" {...cannot.act} />}
      {queue === undefined && <Notice tone="warn" message={missing} advice={null} />}
      {queues.length > 0 && (
        <div class="pair uneven">
          <Card title="Queues">
            <QueueTable queues={queues} current={queue?.name} />
          </Card>
          {queue && <Backlog key={queue.name} {...{ snapshot, queue }} onAction={setAction} />}
        </div>
      )}
      {queue && <Queue key={queue.name} {...{ snapshot, queue, parameters }} onAction={setAction} />}
      {action && <ActionDialog action={action} refusal={cannot.act} onClose={() => setAction(null)} />}
    </>
  );
}

export function QueueTable({
  queues,
  current,
}: {
  queues: readonly QueueStatus[];
  current?: string | undefined;
}) {
  const linkOf = ({ name }: QueueStatus) => (
    <a href={linkTo('queues', { queue: name })} aria-current={name === current}>
      <b>{name}</b>
    </a>
  );
  const deadOf = ({ name, dead }: QueueStatus) =>
    dead === 0 ? (
      '0'
    ) : (
      <a href={linkTo('queues', { queue: name, state: 'dead' })}>
        <Mark tone="bad">{formatCount(dead)}</Mark>
      </a>
    );
  return (
    <Table
      lines={queues}
      keyOf={({ name }) => name}
      columns={[
        { title: 'Queue', cell: linkOf },
        { title: 'State', kind: 'brief', cell: stateOf },
        { title: 'Waiting', kind: 'number', cell: ({ waiting }) => formatCount(waiting) },
        { title: 'Running', kind: 'number', cell: ({ running }) => formatCount(running) },
        { title: 'Dead', kind: 'number', cell: deadOf },
        {
          title: 'Oldest due',
          kind: 'number',
          cell: ({ oldestDueMs }) => (oldestDueMs === 0 ? null : formatAge(oldestDueMs)),
        },
        {
          title: 'Workers',
          kind: 'number',
          cell: ({ workers }) => (workers === undefined ? null : formatCount(workers)),
        },
      ]}
    />
  );
}

function stateOf({ isPaused, pausedGroups, lacksWorker, hungWorkers, waiting, running }: QueueStatus) {
  if (isPaused) return <Mark tone="info">paused</Mark>;
  if (lacksWorker) return <Mark tone="warn">needs a worker</Mark>;
  if (hungWorkers) return <Mark tone="warn">{formatCounted(hungWorkers, 'hung worker')}</Mark>;
  if (pausedGroups) return <Mark tone="info">{formatCounted(pausedGroups, 'paused group')}</Mark>;
  if (running > 0) return 'working';
  return waiting > 0 ? 'waiting' : 'empty';
}

function Backlog({
  snapshot,
  queue: { name, isPaused },
  onAction,
}: {
  snapshot: Snapshot;
  queue: QueueStatus;
  onAction: OnAction;
}) {
  const series = Object.entries({ waiting: 'strong', running: 'good', dead: 'bad' }).map(
    ([label, colour]) => ({
      name: `${label} ${name}`,
      label,
      colour,
    }),
  );
  const button = (
    <ActionButton
      action={{ action: isPaused ? 'resume' : 'pause', queue: name }}
      label={isPaused ? 'Resume queue' : 'Pause queue'}
      onAction={onAction}
    />
  );
  return (
    <Card title={`Backlog of ${name}`} aside={button}>
      <Chart title="" series={series} points={snapshot.points} elections={snapshot.elections} />
    </Card>
  );
}

function Queue(props: {
  snapshot: Snapshot;
  queue: QueueStatus;
  parameters: Parameters;
  onAction: OnAction;
}) {
  const { snapshot, queue, onAction } = props;
  const details = useRead('queue', { queue: queue.name });
  return (
    <>
      <div class="pair uneven">
        <Card title={`Workers of ${queue.name}`}>
          <Loaded known={details}>{({ workerList }) => <Workers {...workerList} />}</Loaded>
        </Card>
        <Card title="Busiest and paused groups">
          <Loaded known={details}>
            {({ groups }) => (
              <Groups {...groups} queue={queue.name} onAction={snapshot.cannot.read ? null : onAction} />
            )}
          </Loaded>
        </Card>
      </div>
      <Tasks {...props} />
    </>
  );
}

/** Returns the first lines of a list, and the footer that shows the others. */
function useShortList<Line>(lines: readonly Line[], total: number, noun: string) {
  const [showsAll, setShowsAll] = useState(false);
  const shown = showsAll ? lines : lines.slice(0, LINES_SHOWN);
  const footer = lines.length > LINES_SHOWN && (
    <div class="pager">
      <span class="faint">{`${formatCount(shown.length)} of ${formatCounted(total, noun)}`}</span>
      <button type="button" class="small" onClick={() => setShowsAll(!showsAll)}>
        {showsAll ? 'Show fewer' : 'Show more'}
      </button>
    </div>
  );
  return { shown, footer };
}

function Workers({ workers, count, dateMs }: WorkerList) {
  const { shown, footer } = useShortList(workers, count, 'worker');
  const busyOf = ({ busySince, isHung }: WorkerSummary) => {
    const age = busySince === null ? null : formatAge(dateMs - busySince);
    return isHung ? <Mark tone="warn">hung for {age}</Mark> : age;
  };
  return (
    <>
      <Table
        lines={shown}
        keyOf={({ lease }) => lease}
        empty="No worker is connected."
        columns={[
          {
            title: 'Process',
            cell: ({ process, lease, group }) => (
              <>
                {process ?? `lease ${lease}`}
                {group !== null && <small>only the group {group}</small>}
              </>
            ),
          },
          { title: 'Caller', cell: ({ caller }) => caller },
          {
            title: 'Running',
            kind: 'number',
            cell: ({ running, stopping, concurrency }) => (
              <>
                {concurrency === null ? running : `${running} of ${concurrency}`}
                {stopping > 0 && <small>{stopping} stopping</small>}
              </>
            ),
          },
          { title: 'Longest task', kind: 'number', cell: busyOf },
        ]}
      />
      {footer}
    </>
  );
}

/** `onAction` is null if the names of the groups are hidden. */
function Groups({
  busiest,
  paused,
  isExact,
  queue,
  onAction,
}: BusyGroups & { queue: string; onAction: OnAction | null }) {
  // Without the grant to read, all groups have the same name.
  const lines = [
    ...paused,
    ...busiest.filter(({ group, isPaused }) => !isPaused || !paused.some((one) => one.group === group)),
  ];
  const { shown, footer } = useShortList(lines, lines.length, 'listed group');
  return (
    <>
      <Table
        lines={shown}
        empty="No group has waiting tasks."
        keyOf={(line) => (onAction ? line.group : lines.indexOf(line))}
        columns={[
          {
            title: 'Group',
            cell: ({ group }) =>
              onAction ? (
                <a href={linkTo('queues', { queue, state: 'waiting', taskGroup: group })}>{group}</a>
              ) : (
                group
              ),
          },
          { title: 'State', cell: ({ isPaused }) => (isPaused ? <Mark tone="info">paused</Mark> : 'active') },
          { title: 'Waiting', kind: 'number', cell: ({ waiting }) => formatCount(waiting) },
          {
            title: 'Places taken',
            kind: 'number',
            cell: ({ taken, limit }) => (limit === null ? taken : `${taken} of ${limit}`),
          },
          onAction !== null && {
            title: 'Actions',
            kind: 'actions',
            cell: ({ group, isPaused }) => (
              <ActionButton
                action={{ action: isPaused ? 'resume' : 'pause', queue, taskGroup: group }}
                onAction={onAction}
              />
            ),
          },
        ]}
      />
      {footer}
      {!isExact && <small>Groups with few tasks may be missing.</small>}
    </>
  );
}
