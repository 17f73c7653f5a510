import type { NodeId } from '../../../src/raft/identity.ts';
import type { Replica } from '../replica.ts';
import { between, type Point, placesOf, RADIUS, SIZE } from './geometry.ts';
import { lookInWords, lookOf, termOf } from './look.ts';
import { Messages } from './messages.tsx';
import type { Player } from './player.ts';

interface PictureProps {
  readonly player: Player;
  readonly choose: (id: NodeId) => void;
  /** If true, messages are shown at a fixed position and are not animated. */
  readonly isCalm: boolean;
}

export function Picture({ player, choose, isCalm }: PictureProps) {
  const { world } = player.run;
  const places = placesOf(world);
  const placeOf = (id: NodeId): Point => places.get(id) ?? { x: 0, y: 0 };
  return (
    // biome-ignore lint/a11y/useSemanticElements: an SVG has no field sets, and a title would pop up everywhere.
    <svg class="picture" viewBox={`0 0 ${SIZE.width} ${SIZE.height}`} role="group" aria-label="The cluster">
      {world.replicas.flatMap((a, at) =>
        world.replicas
          .slice(at + 1)
          .map((b) => (
            <Link
              key={`${a.id}-${b.id}`}
              from={placeOf(a.id)}
              to={placeOf(b.id)}
              isCut={world.network.isCut(a.id, b.id)}
            />
          )),
      )}
      <Messages player={player} placeOf={placeOf} isCalm={isCalm} />
      {world.replicas.map((replica) => (
        <Server
          key={replica.id}
          replica={replica}
          place={placeOf(replica.id)}
          now={player.shownAt}
          isChosen={player.chosen === replica.id}
          choose={() => choose(replica.id)}
        />
      ))}
    </svg>
  );
}

function Link({ from, to, isCut }: { readonly from: Point; readonly to: Point; readonly isCut: boolean }) {
  const { x, y } = between(from, to);
  return (
    <g class={isCut ? 'link cut' : 'link'}>
      <line x1={from.x} y1={from.y} x2={to.x} y2={to.y} />
      {isCut && <path d={`M${x - 7} ${y - 7}l14 14m0 -14l-14 14`} />}
    </g>
  );
}

interface ServerProps {
  readonly replica: Replica;
  readonly place: Point;
  readonly now: number;
  readonly isChosen: boolean;
  readonly choose: () => void;
}

function Server({ replica, place: { x, y }, now, isChosen, choose }: ServerProps) {
  const look = lookOf(replica);
  const term = termOf(replica);
  return (
    // biome-ignore lint/a11y/useSemanticElements: an SVG has no buttons.
    <g
      class={`server ${look}`}
      role="button"
      tabIndex={0}
      aria-pressed={isChosen}
      aria-label={`${replica.id} ${lookInWords[look]}, term ${term}`}
      transform={`translate(${x.toFixed(1)} ${y.toFixed(1)})`}
      onClick={choose}
      onKeyDown={(event) => {
        if (event.key !== 'Enter' && event.key !== ' ') return;
        event.preventDefault();
        choose();
      }}
    >
      <circle class="halo" r={RADIUS + 11} />
      <circle class="body" r={RADIUS} />
      {look === 'leads' && <circle class="inner" r={RADIUS - 5} />}
      <Patience replica={replica} now={now} />
      <text class="name" y="-9">
        {replica.id}
      </text>
      <text y="10">{lookInWords[look]}</text>
      <text class="term" y="28">
        term {term}
      </text>
    </g>
  );
}

/** A ring that shows the time remaining until the replica's election timeout. */
function Patience({ replica: { core }, now }: { readonly replica: Replica; readonly now: number }) {
  const until = core?.state.timers.election;
  if (core == null || until == null) return null;
  const radius = RADIUS + 5;
  const around = 2 * Math.PI * radius;
  const share = Math.max(0, Math.min(1, (until - now) / core.state.options.electionTimeoutMaxMs));
  return (
    <circle
      class="patience"
      r={radius}
      transform="rotate(-90)"
      stroke-dasharray={`${around * share} ${around}`}
    />
  );
}
