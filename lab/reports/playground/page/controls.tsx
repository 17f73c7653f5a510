import { type Player, speeds } from './player.ts';

interface ControlsProps {
  readonly player: Player;
  /** Applies `update` to the playground's state (`Player`) and re-renders the page. */
  readonly change: (update: (player: Player) => void) => void;
}

/** The playback controls: run and pause, single steps, speed, and a slider to go back to any step. */
export function Controls({ player, change }: ControlsProps) {
  const { run, isPlaying, speed } = player;
  const { steps, atMs } = run.moment;
  return (
    <section class="controls" aria-label="Time">
      <div class="row">
        <button type="button" disabled={steps === 0} onClick={() => change((it) => it.goTo(steps - 1))}>
          ← Back
        </button>
        <button
          type="button"
          class="main"
          disabled={run.nextAt === null}
          onClick={() =>
            change((it) => {
              it.isPlaying = !it.isPlaying;
            })
          }
        >
          {isPlaying ? 'Pause' : 'Run'}
        </button>
        <button type="button" disabled={run.nextAt === null} onClick={() => change((it) => it.step())}>
          Step →
        </button>
        <label class="speed">
          {describeSpeed(speeds[speed] ?? 1)}
          <input
            type="range"
            aria-label="Speed"
            aria-valuetext={describeSpeed(speeds[speed] ?? 1)}
            min="0"
            max={speeds.length - 1}
            value={speed}
            onInput={({ currentTarget }) =>
              change((it) => {
                it.speed = Number(currentTarget.value);
              })
            }
          />
        </label>
      </div>
      <label class="past">
        <span>
          step {steps} at {atMs} ms
        </span>
        <input
          type="range"
          aria-label="Moment"
          aria-valuetext={`step ${steps} of ${run.furthest}`}
          min="0"
          max={run.furthest}
          value={steps}
          onInput={({ currentTarget }) => change((it) => it.goTo(Number(currentTarget.value)))}
        />
      </label>
      <p class="hint">{positionHint(player)}</p>
      {player.savedHistories.length > 0 && (
        <p class="row">
          History {player.name}. Go to
          {player.savedHistories.map(({ name, steps: length }, at) => (
            <button key={name} type="button" onClick={() => change((it) => it.switchHistory(at))}>
              {name} ({length} {length === 1 ? 'step' : 'steps'})
            </button>
          ))}
        </p>
      )}
    </section>
  );
}

function describeSpeed(speed: number): string {
  if (speed === 1) return 'real time';
  return speed < 1 ? `${Math.round(1 / speed)} times slower` : `${speed} times faster`;
}

function positionHint({ run, isPausedByTour }: Player): string {
  if (isPausedByTour) return 'The tour has paused the clock until your next action.';
  if (run.isFull)
    return 'This history has reached its step limit. Go back to an earlier step, or start a new cluster.';
  if (run.nextAt === null) return 'No more events are scheduled.';
  if (run.hasFuture)
    return 'You are viewing the past. An action now starts a new history, and this one is kept.';
  return '';
}
