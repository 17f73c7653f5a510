import { formatCounted } from '../../../../src/tooling/quantities.ts';
import { formatAge } from '../../cluster/ages.ts';
import type { Snapshot } from '../protocol.ts';
import { linkTo } from './address.ts';
import { Chart } from './chart.tsx';
import { Members } from './members.tsx';
import { formatTime } from './numbers.ts';
import { Card, Icon, Notice, type Tone } from './parts.tsx';
import { QueueTable } from './queues.tsx';

export function toneOf({ health, attention }: Snapshot): Tone {
  if (health === 'healthy') return attention.length === 0 ? 'good' : 'warn';
  return health === 'degraded' ? 'warn' : 'bad';
}

export function Overview({ snapshot }: { snapshot: Snapshot }) {
  const { subject, verdict, problems, attention, notes, groups, queues, archives } = snapshot;
  const tone = toneOf(snapshot);
  return (
    <>
      <section class={`verdict ${tone}`}>
        <header>
          <Icon tone={tone} />
          <h1 aria-live="polite">{`The ${subject} is ${verdict}.`}</h1>
          {archives.map(({ folder, behindMs }) => (
            <p key={folder}>{`The archive ${folder} is ${formatAge(behindMs)} behind.`}</p>
          ))}
        </header>
        {problems.map((one) => (
          <Notice key={one.message} tone="bad" {...one} />
        ))}
        {attention.map((one) => (
          <Notice key={one.message} tone="warn" {...one}>
            {one.tasks && <a href={linkTo('queues', { ...one.tasks })}>Show the tasks</a>}
          </Notice>
        ))}
      </section>
      <Members groups={groups} />
      <Traffic snapshot={snapshot} />
      {queues.length > 0 && (
        <Card title="Queues">
          <QueueTable queues={queues} />
        </Card>
      )}
      {notes.length > 0 && (
        <Card title="Notes">
          {notes.map((one) => (
            <Notice key={one.message} tone="info" {...one} />
          ))}
        </Card>
      )}
    </>
  );
}

function Traffic({ snapshot: { points, elections, unmeasured, groups } }: { snapshot: Snapshot }) {
  const shared = { points, elections };
  const last = elections.at(-1);
  const since = `since ${formatTime(points[0]?.dateMs ?? 0)}`;
  const aside = last ? (
    <span class="faint">
      <span class="election">◆ </span>
      {`${formatCounted(elections.length, 'election')} ${since}. ${last.leader} won the last${groups.length > 1 ? `, in ${last.group},` : ''} at ${formatTime(last.dateMs)}.`}
    </span>
  ) : (
    <span class="faint">{`No election ${since}`}</span>
  );
  const latencies = [
    { name: 'writeP99', label: 'write', colour: 'strong' },
    { name: 'readP99', label: 'read', colour: 'good' },
  ];
  return (
    <Card title="Traffic" aside={aside}>
      {unmeasured.map((one) => (
        <Notice key={one.message} tone="info" {...one} />
      ))}
      <div class="charts">
        <Chart title="Writes" unit="per second" series={[{ name: 'writes', colour: 'strong' }]} {...shared} />
        <Chart title="Reads" unit="per second" series={[{ name: 'reads', colour: 'good' }]} {...shared} />
        <Chart
          title="Failures and refusals"
          unit="per second"
          series={[{ name: 'failures', colour: 'bad' }]}
          {...shared}
        />
        <Chart title="Latency, p99" unit="ms" series={latencies} {...shared} />
      </div>
    </Card>
  );
}
