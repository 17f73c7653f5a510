import { useEffect, useState } from 'preact/hooks';
import { formatAge } from '../../cluster/ages.ts';
import type { Snapshot } from '../protocol.ts';
import { type Address, linkTo, useAddress } from './address.ts';
import { CallRates } from './call-rates.tsx';
import { useRead } from './calls.ts';
import { Data } from './data.tsx';
import { Overview, toneOf } from './overview.tsx';
import { Busy, Mark, Notice } from './parts.tsx';
import { Queues } from './queues.tsx';

/** A member that falls silent delays one snapshot by three seconds, which is no reason for a warning. */
const STALE_MS = 8000;

const VIEWS = [
  { name: 'overview', title: 'Overview', View: Overview, applies: () => true },
  {
    name: 'calls',
    title: 'Calls',
    View: CallRates,
    applies: ({ has, callers }: Snapshot) => has.definition || callers.length > 0,
  },
  { name: 'queues', title: 'Queues', View: Queues, applies: ({ has }: Snapshot) => has.queues },
  { name: 'data', title: 'Data', View: Data, applies: ({ has }: Snapshot) => has.tables || has.store },
] as const;

export function App() {
  const address = useAddress();
  return <Console key={address.parameters.group} {...address} />;
}

function Console({ view, parameters }: Address) {
  const { result: snapshot, failure, askedAt } = useRead('snapshot', {});
  const views = VIEWS.filter(({ applies }) => snapshot !== undefined && applies(snapshot));
  const current = views.find(({ name }) => name === view) ?? VIEWS[0];
  const { View } = current;
  useEffect(() => void scrollTo(0, 0), [current]);
  const verdict = failure ? 'unknown' : snapshot?.verdict;
  useEffect(() => {
    document.title = [current.title, verdict, 'Kontiki console'].filter(Boolean).join(' · ');
  }, [current, verdict]);
  return (
    <>
      <header class="top">
        <span class="brand">
          Kontiki <span>console</span>
        </span>
        <nav aria-label="Views">
          {views.map(({ name, title }) => (
            <a key={name} href={linkTo(name)} aria-current={name === current.name && 'page'}>
              {title}
            </a>
          ))}
        </nav>
        <div class="state">
          {snapshot && <GroupChoice {...snapshot} />}
          {snapshot && !failure && current.name !== 'overview' && (
            <a href={linkTo('overview')}>
              <Mark tone={toneOf(snapshot)}>
                {snapshot.health === 'healthy' && snapshot.attention.length > 0
                  ? 'tasks need attention'
                  : snapshot.health}
              </Mark>
            </a>
          )}
          {askedAt !== undefined && <Age askedAt={askedAt} />}
        </div>
      </header>
      {failure && (
        <div class="outage" role="alert">
          <Notice tone="bad" {...failure} />
          {parameters.group !== undefined && <a href="#/overview">Show the first group</a>}
        </div>
      )}
      <main class={failure && 'outdated'}>
        {snapshot ? (
          <View snapshot={snapshot} parameters={parameters} />
        ) : (
          !failure && <Busy progress={undefined} />
        )}
      </main>
      {snapshot?.clusterId && <footer class="faint">Cluster id {snapshot.clusterId}</footer>}
    </>
  );
}

function GroupChoice({ choices, groups }: Snapshot) {
  if (choices.length < 2) return null;
  return (
    <label>
      Group{' '}
      <select
        value={groups[0]?.group}
        onChange={(event) => location.assign(linkTo('overview', { group: event.currentTarget.value }))}
      >
        {choices.map((name) => (
          <option key={name} value={name}>
            {name}
          </option>
        ))}
      </select>
    </label>
  );
}

function Age({ askedAt }: { askedAt: number }) {
  const [, setTicks] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTicks((ticks) => ticks + 1), 1000);
    return () => clearInterval(timer);
  }, []);
  const ageMs = performance.now() - askedAt;
  const text = ageMs < 2000 ? 'Updated just now' : `Updated ${formatAge(ageMs)} ago`;
  return ageMs > STALE_MS ? <Mark tone="warn">{text}</Mark> : <span class="age faint">{text}</span>;
}
