import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Replica } from '../replica.ts';
import { midpoint, type Point, positionsOf, RADIUS, SIZE } from './geometry.ts';
import { Messages } from './messages.tsx';
import type { Player } from './player.ts';
import { statusLabels, statusOf, termOf } from './replica-status.ts';

interface ClusterDiagramProps {
  readonly player: Player;
  readonly select: (id: NodeId) => void;
  /**
   * Whether the user prefers reduced motion. If so, the cluster diagram shows messages in flight at a fixed
   * position instead of animating them.
   */
  readonly reducedMotion: boolean;
}

export function ClusterDiagram({ player, select, reducedMotion }: ClusterDiagramProps) {
  const { world } = player.run;
  const positions = positionsOf(world);
  const positionOf = (id: NodeId): Point => positions.get(id) ?? { x: 0, y: 0 };
  return (
    // biome-ignore lint/a11y/useSemanticElements: an SVG has no field sets, and a title would pop up everywhere.
    <svg class="picture" viewBox={`0 0 ${SIZE.width} ${SIZE.height}`} role="group" aria-label="The cluster">
      {world.replicas.flatMap((a, at) =>
        world.replicas
          .slice(at + 1)
          .map((b) => (
            <Link
              key={`${a.id}-${b.id}`}
              from={positionOf(a.id)}
              to={positionOf(b.id)}
              isCut={world.network.isCut(a.id, b.id)}
            />
          )),
      )}
      <Messages player={player} positionOf={positionOf} reducedMotion={reducedMotion} />
      {world.replicas.map((replica) => (
        <Server
          key={replica.id}
          replica={replica}
          position={positionOf(replica.id)}
          now={player.shownAt}
          isSelected={player.selected === replica.id}
          select={() => select(replica.id)}
        />
      ))}
    </svg>
  );
}

function Link({ from, to, isCut }: { readonly from: Point; readonly to: Point; readonly isCut: boolean }) {
  const { x, y } = midpoint(from, to);
  return (
    <g class={isCut ? 'link cut' : 'link'}>
      <line x1={from.x} y1={from.y} x2={to.x} y2={to.y} />
      {isCut && <path d={`M${x - 7} ${y - 7}l14 14m0 -14l-14 14`} />}
    </g>
  );
}

interface ServerProps {
  readonly replica: Replica;
  readonly position: Point;
  readonly now: number;
  readonly isSelected: boolean;
  readonly select: () => void;
}

function Server({ replica, position: { x, y }, now, isSelected, select }: ServerProps) {
  const status = statusOf(replica);
  const term = termOf(replica);
  return (
    // biome-ignore lint/a11y/useSemanticElements: an SVG has no buttons.
    <g
      class={`server ${status}`}
      role="button"
      // The attributes of SVG are case-sensitive, so `tabIndex` would have no effect.
      tabindex={0}
      aria-pressed={isSelected}
      aria-label={`${replica.id} ${statusLabels[status]}, term ${term}`}
      transform={`translate(${x.toFixed(1)} ${y.toFixed(1)})`}
      onClick={select}
      onKeyDown={(event) => {
        if (event.key !== 'Enter' && event.key !== ' ') return;
        event.preventDefault();
        select();
      }}
    >
      <circle class="halo" r={RADIUS + 11} />
      <circle class="body" r={RADIUS} />
      {status === 'leads' && <circle class="inner" r={RADIUS - 5} />}
      <ElectionTimer replica={replica} now={now} />
      <text class="name" y="-9">
        {replica.id}
      </text>
      <text y="10">{statusLabels[status]}</text>
      <text class="term" y="28">
        term {term}
      </text>
    </g>
  );
}

/** A ring that shows the time remaining until the replica's election timeout. */
function ElectionTimer({ replica: { core }, now }: { readonly replica: Replica; readonly now: number }) {
  const until = core?.state.timers.election;
  if (core == null || until == null) return null;
  const radius = RADIUS + 5;
  const circumference = 2 * Math.PI * radius;
  const fraction = Math.max(0, Math.min(1, (until - now) / core.state.options.electionTimeoutMaxMs));
  return (
    <circle
      class="patience"
      r={radius}
      transform="rotate(-90)"
      stroke-dasharray={`${circumference * fraction} ${circumference}`}
    />
  );
}
