import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Message } from '../../../../src/raft/message.ts';
import { type InFlightMessage, progressOf } from '../network.ts';
import { type Point, pointOnLink } from './geometry.ts';
import { lettersOf } from './letters.ts';
import type { Player } from './player.ts';

interface MessagesProps {
  readonly player: Player;
  readonly positionOf: (id: NodeId) => Point;
  readonly reducedMotion: boolean;
}

/**
 * When animations are disabled, a message in flight is drawn at this fraction of the way from its sender to
 * its recipient.
 */
const STATIC_FRACTION = 0.3;

export function Messages({ player, positionOf, reducedMotion }: MessagesProps) {
  const { inFlight } = player.run.world.network;
  const inOrder = inFlight.toSorted((a, b) => zIndexOf(a) - zIndexOf(b));
  return (
    <g>
      {inOrder.map((message) => {
        const { from, to } = message.envelope;
        const fraction = reducedMotion ? STATIC_FRACTION : progressOf(message, player.shownAt);
        const { x, y } = pointOnLink(positionOf(from.id), positionOf(to.id), Math.max(0, fraction));
        return (
          <g
            key={message.id}
            class={`message ${symbolKindOf(message.envelope.message)}${message.heldAt === null ? '' : ' held'}`}
            transform={`translate(${x.toFixed(1)} ${y.toFixed(1)})`}
          >
            <MessageSymbol message={message.envelope.message} />
          </g>
        );
      })}
    </g>
  );
}

/** Returns the stacking order of a message. Heartbeats are rendered below all other messages. */
function zIndexOf({ envelope: { message } }: InFlightMessage): number {
  return symbolKindOf(message) === 'beat' ? 0 : 1;
}

type SymbolKind = 'vote' | 'entries' | 'beat' | 'other';

function symbolKindOf(message: Message): SymbolKind {
  switch (message.kind) {
    case 'RequestPreVote':
    case 'PreVoteResponse':
    case 'RequestVote':
    case 'VoteResponse':
      return 'vote';
    case 'AppendEntries':
    case 'AppendEntriesResponse':
      return 'entries';
    case 'Heartbeat':
    case 'HeartbeatResponse':
      return 'beat';
    default:
      return 'other';
  }
}

/** A message symbol for use in text, outside the cluster diagram. */
export function MessageIcon({ message }: { readonly message: Message }) {
  return (
    <svg
      viewBox="-16 -16 32 32"
      width="20"
      height="20"
      aria-hidden="true"
      class={`message ${symbolKindOf(message)}`}
    >
      <MessageSymbol message={message} />
    </svg>
  );
}

/**
 * The symbol for a message. Requests are filled and responses are hollow. Votes are diamonds, entries are
 * squares, and heartbeats are dots.
 */
function MessageSymbol({ message }: { readonly message: Message }) {
  switch (message.kind) {
    case 'RequestPreVote':
      return <Shape d={DIAMOND} text="?" isHollow />;
    case 'RequestVote':
      return <Shape d={DIAMOND} text="?" />;
    case 'PreVoteResponse':
    case 'VoteResponse':
      return <ResponseShape d={DIAMOND} isYes={message.granted} />;
    case 'AppendEntries':
      return <Shape d={SQUARE} text={lettersOf(message.entries)} />;
    case 'AppendEntriesResponse':
      return <ResponseShape d={SQUARE} isYes={message.accepted} />;
    case 'Heartbeat':
      return <circle r="5" />;
    case 'HeartbeatResponse':
      return <circle class="hollow" r="4" />;
    default:
      return <Shape d={DIAMOND} text="!" />;
  }
}

const DIAMOND = 'M0 -14L14 0L0 14L-14 0Z';
const SQUARE = 'M-11 -11h22v22h-22Z';

function Shape({
  d,
  text,
  isHollow = false,
}: {
  readonly d: string;
  readonly text: string;
  readonly isHollow?: boolean;
}) {
  return (
    <>
      <path class={isHollow ? 'hollow' : ''} d={d} />
      <text class={isHollow ? 'on-hollow' : ''} y="5">
        {text}
      </text>
    </>
  );
}

function ResponseShape({ d, isYes }: { readonly d: string; readonly isYes: boolean }) {
  return (
    <>
      <path class="hollow" d={d} />
      <path class="sign" d={isYes ? 'M-5 0l4 4l6 -8' : 'M-4 -4l8 8m0 -8l-8 8'} />
    </>
  );
}
