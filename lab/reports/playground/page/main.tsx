import { Component, render } from 'preact';
import colours from '../../../../src/tooling/page-colours.css';
import type { Action } from '../action.ts';
import { Run } from '../run.ts';
import { suggest } from '../suggest.ts';
import { ClusterDiagram } from './cluster-diagram.tsx';
import { Controls } from './controls.tsx';
import { CurrentStep, EventList, latestMajorStep, screenReaderText } from './event-list.tsx';
import { InFlightMessages } from './in-flight.tsx';
import { keyHandler, keyHelp } from './keys.ts';
import { Legend } from './legend.tsx';
import { Logs } from './logs.tsx';
import { Memo } from './memo.ts';
import { Player } from './player.ts';
import { SelectionPanel } from './selection-panel.tsx';
import { Sharing } from './sharing.tsx';
import css from './style.css';

/**
 * The seed of the cluster that the page opens with. With this seed the first two elections are simple: a
 * single candidate campaigns and wins.
 */
const FIRST_SEED = 46;
/**
 * The most real time by which one animation frame advances the playground. Without this limit, playback would
 * jump over many events after the browser had suspended the page.
 */
const FRAME_MS_MAX = 100;

class Playground extends Component {
  readonly #player = new Player(new Run({ replicas: 5, seed: FIRST_SEED }));
  readonly #reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');
  #frameAt = 0;
  #seed = FIRST_SEED;
  #isLinkInvalid = false;

  override componentDidMount(): void {
    this.#loadFromUrl();
    addEventListener('hashchange', () => this.#loadFromUrl());
    addEventListener('keydown', (event) => this.#onKey(event));
    // Remove the focus after a mouse click, or the next Space would press the same button or replica again. Keyboard
    // activation keeps the focus, and so does a text that the user may want to copy.
    addEventListener('click', ({ detail }) => {
      const focused = document.activeElement;
      const isControl = focused instanceof SVGElement || focused instanceof HTMLElement;
      if (detail > 0 && isControl && !(focused instanceof HTMLTextAreaElement)) focused.blur();
    });
    requestAnimationFrame((now) => this.#frame(now));
  }

  #frame(now: number): void {
    if (this.#player.isPlaying) {
      this.#player.advance(Math.min(FRAME_MS_MAX, now - this.#frameAt));
      this.setState({});
    }
    this.#frameAt = now;
    requestAnimationFrame((next) => this.#frame(next));
  }

  #loadFromUrl(): void {
    const link = location.hash.slice(1);
    if (link === '') return;
    this.#isLinkInvalid = !this.#player.loadLink(link);
    this.setState({});
  }

  #onKey(event: KeyboardEvent): void {
    if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) return;
    const { target, key } = event;
    if (target instanceof HTMLTextAreaElement) return;
    // A focused control handles its own keys, which take precedence over the shortcuts.
    const hasFocus = target instanceof Element && target.closest('button, input, summary, a') !== null;
    if (hasFocus && /^( |Enter|Arrow.*)$/.test(key)) return;
    const act = keyHandler(key);
    if (act === null) return;
    event.preventDefault();
    this.#change(act);
  }

  readonly #change = (update: (player: Player) => void): void => {
    update(this.#player);
    this.setState({});
  };

  readonly #act = (action: Action): void => this.#change((player) => player.act(action));

  override render() {
    const player = this.#player;
    const { run, generation, isPlaying, selected } = player;
    const { world } = run;
    const { steps } = world;
    const moment = `${generation} ${steps.length} ${isPlaying} ${selected}`;
    const latestEvent = latestMajorStep(steps);
    return (
      <>
        <header>
          <h1>Kontiki playground</h1>
          {/* These come before the long lists of buttons, so that a few presses of Tab reach them. */}
          <div class="row">
            Start a new cluster with
            {[3, 5, 7].map((replicas) => (
              <button
                key={replicas}
                type="button"
                onClick={() => {
                  // The URL would otherwise still lead to the former cluster.
                  history.replaceState(null, '', '#');
                  this.#isLinkInvalid = false;
                  this.#seed += 1;
                  this.#change((it) => it.begin(replicas, this.#seed));
                }}
              >
                {replicas} replicas
              </button>
            ))}
          </div>
          <Sharing key={generation} player={player} />
          <p>
            How <a href="https://raft.github.io">Raft</a> keeps replicas in agreement. This page runs the real
            Raft core of Kontiki; only the clock, disks and network are simulated.
          </p>
          {this.#isLinkInvalid && <p role="alert">The link is invalid, so it was ignored.</p>}
        </header>
        <main>
          <div class="seen">
            <Memo cacheKey={moment} content={() => <Suggested run={run} act={this.#act} />} />
            <ClusterDiagram
              player={player}
              reducedMotion={this.#reducedMotion.matches}
              select={(id) =>
                this.#change((it) => {
                  it.selected = it.selected === id ? null : id;
                })
              }
            />
            <Legend />
            <Controls player={player} change={this.#change} />
          </div>
          <div class="told">
            <Memo
              cacheKey={moment}
              content={() => <CurrentStep step={(isPlaying ? latestEvent : null) ?? steps.at(-1) ?? null} />}
            />
            <Memo
              cacheKey={moment}
              content={() => <SelectionPanel world={world} selected={selected} act={this.#act} />}
            />
            <Memo cacheKey={moment} content={() => <Logs world={world} />} />
            {!isPlaying && <InFlightMessages world={world} act={this.#act} />}
            <Memo
              cacheKey={moment}
              content={() => <EventList steps={steps} goTo={(step) => this.#change((it) => it.goTo(step))} />}
            />
          </div>
        </main>
        <footer>
          <dl class="keys">
            {keyHelp.map(([key, does]) => (
              <div key={key}>
                <dt>
                  <kbd>{key}</kbd>
                </dt>
                <dd>{does}</dd>
              </div>
            ))}
          </dl>
        </footer>
        <p class="unseen" role="status">
          {screenReaderText(latestEvent)}
        </p>
      </>
    );
  }
}

function Suggested({ run, act }: { readonly run: Run; readonly act: (action: Action) => void }) {
  const { text, button } = suggest(run);
  return (
    <p class="suggested">
      {text}{' '}
      {button !== null && (
        <button type="button" class="main" onClick={() => act(button.action)}>
          {button.label}
        </button>
      )}
    </p>
  );
}

document.head.append(Object.assign(document.createElement('style'), { textContent: colours + css }));
render(<Playground />, document.body);
