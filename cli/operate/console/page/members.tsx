import { formatCount } from '../../../../src/tooling/quantities.ts';
import type { GroupLine, MemberLine } from '../protocol.ts';
import { Card, Mark, Table } from './parts.tsx';

/** One server, with its replica in each group of a service. */
type Replicas = readonly (MemberLine & { readonly group: string })[];

/** The longer names do not fit into a circle. */
const SHORT_ROLES: Record<string, string> = { 'pre-candidate': 'candidate', 'not a member': 'outside' };

export function Members({ groups }: { groups: readonly GroupLine[] }) {
  const all = groups.flatMap(({ group, members }) => members.map((member) => ({ ...member, group })));
  const servers: Replicas[] = [...Map.groupBy(all, ({ id }) => id).values()];
  const hasGroups = groups.length > 1;
  const first = (replicas: Replicas, field: 'diskFree' | 'release') =>
    replicas.find((one) => one[field])?.[field];
  const up = servers.filter((replicas) => replicas.every(({ isUp }) => isUp)).length;
  return (
    <Card title="Members" aside={<span class="faint">{`${up} of ${servers.length} running`}</span>}>
      <div class="members">
        <div class="rings">
          {groups.map((group) => (
            <Ring key={group.group} {...group} isNamed={hasGroups} />
          ))}
        </div>
        <Table
          lines={servers}
          keyOf={([one]) => one?.id ?? ''}
          columns={[
            {
              title: 'Member',
              cell: ([one]) => (
                <>
                  <b>{one?.id}</b>
                  <small>{one?.address}</small>
                </>
              ),
            },
            { title: 'Role', cell: (replicas) => <Roles replicas={replicas} /> },
            { title: 'Lag', kind: 'number', cell: lagOf },
            { title: 'Disk free', kind: 'number', cell: (replicas) => first(replicas, 'diskFree') },
            { title: 'Release', cell: (replicas) => first(replicas, 'release') },
            all.some(({ memory }) => memory) && {
              title: 'Memory',
              kind: 'wide',
              cell: (replicas) => memoryOf(replicas, hasGroups),
            },
          ]}
        />
      </div>
    </Card>
  );
}

function lagOf(replicas: Replicas): string | null {
  const lags = replicas.flatMap(({ lag }) => lag ?? []);
  return lags.length === 0 ? null : formatCount(Math.max(...lags));
}

function memoryOf(replicas: Replicas, hasGroups: boolean) {
  const meters = replicas.flatMap(({ group, memory }) =>
    memory === null ? (
      []
    ) : (
      <div key={group} class="memory">
        <Bar share={memory.share} />
        {memory.text}
        {hasGroups && <span class="faint">{group}</span>}
      </div>
    ),
  );
  return meters.length === 0 ? null : meters;
}

export function Bar({ share }: { share: number }) {
  return (
    <span class="bar" aria-hidden="true">
      <span style={{ width: `${Math.min(100, Math.ceil(share * 50) * 2)}%` }} />
    </span>
  );
}

function Roles({ replicas }: { replicas: Replicas }) {
  const roles = [...Map.groupBy(replicas, ({ role }) => role)];
  return (
    <>
      {roles.map(([role, own]) => (
        <div key={role}>
          {own[0]?.isUp ? (
            <span class={role === 'leader' ? 'leads' : undefined}>{role}</span>
          ) : (
            <Mark tone="bad">{role}</Mark>
          )}
          {roles.length > 1 && <span class="faint"> in {own.map(({ group }) => group).join(', ')}</span>}
        </div>
      ))}
    </>
  );
}

function Ring({ group, leader, members, isNamed }: GroupLine & { isNamed: boolean }) {
  const radius = Math.min(29, 165 / members.length);
  const places = members.map((member, at) => {
    const [angle, distance] = [(2 * Math.PI * at) / members.length, members.length === 1 ? 0 : 86 - radius];
    return { ...member, x: 90 - distance * Math.sin(angle), y: 90 - distance * Math.cos(angle) };
  });
  const hub = places.find(({ id, isUp }) => id === leader && isUp);
  const [top, bottom] = [
    Math.min(...places.map(({ y }) => y)) - radius - 4,
    Math.max(...places.map(({ y }) => y)) + radius + 4,
  ];
  const summary = leader === null ? 'no leader' : `${leader} leads`;
  if (places.length === 0) return null;
  return (
    <figure class="ring">
      <svg viewBox={`0 ${top} 180 ${bottom - top}`} aria-hidden="true">
        {hub &&
          places.map(({ id, x, y, isUp }) => (
            <path key={id} class={isUp ? '' : 'down'} d={`M${hub.x} ${hub.y}L${x} ${y}`} />
          ))}
        {places.map(({ id, x, y, isUp, role }) => (
          <g
            key={id}
            class={id === hub?.id ? 'leader' : isUp ? '' : 'down'}
            transform={`translate(${x} ${y}) scale(${radius / 29})`}
          >
            <circle r="29" />
            <text class="id" y="-1">
              {id.length > 6 ? `…${id.slice(-5)}` : id}
            </text>
            <text y="12">{SHORT_ROLES[role] ?? role}</text>
          </g>
        ))}
      </svg>
      <figcaption>{isNamed ? `${group}: ${summary}` : summary}</figcaption>
    </figure>
  );
}
