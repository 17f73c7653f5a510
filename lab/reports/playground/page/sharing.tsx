import { useMemo, useState } from 'preact/hooks';
import { asScenario } from '../as-scenario.ts';
import type { Run } from '../run.ts';
import type { Player } from './player.ts';

interface Export {
  readonly title: string;
  readonly text: string;
  /** The file name under which the exported text is offered for download, if it can be downloaded. */
  readonly file?: string;
}

const scenarioOf = (run: Run): Export => ({
  title: '`npx kontiki run playground.yaml` runs this scenario and checks every step.',
  text: asScenario(run),
  file: 'playground.yaml',
});

/**
 * Buttons that share the current point in the run as a URL, or export the user's actions as a scenario for
 * `kontiki run`.
 */
export function Sharing({ player }: { readonly player: Player }) {
  const [opened, show] = useState<Export | 'scenario' | null>(null);
  const { run } = player;
  // An export replays the run, so it is renewed only after an action, or when a request may have failed and changed a log.
  const logs = run.world.replicas.map(({ entries }) => `${entries.length}.${entries.at(-1)?.term}`).join();
  const shown = useMemo(
    () => (opened === 'scenario' ? scenarioOf(run) : opened),
    [opened, run.pastActions.at(-1), logs],
  );
  return (
    <section class="sharing" aria-label="Share">
      <div class="row">
        <button
          type="button"
          onClick={() => {
            history.replaceState(null, '', `#${player.link}`);
            const { steps, atMs } = player.run.moment;
            show({ title: `This link leads to step ${steps}, at ${atMs} ms.`, text: location.href });
          }}
        >
          Link to this moment
        </button>
        <button type="button" onClick={() => show('scenario')}>
          Open as scenario
        </button>
      </div>
      {shown !== null && (
        <div class="taken">
          <p>{shown.title}</p>
          <textarea
            readOnly
            rows={Math.min(12, shown.text.split('\n').length)}
            value={shown.text}
            aria-label={shown.title}
          />
          <div class="row">
            <button type="button" onClick={() => navigator.clipboard.writeText(shown.text)}>
              Copy
            </button>
            {shown.file !== undefined && (
              <a download={shown.file} href={`data:text/yaml,${encodeURIComponent(shown.text)}`}>
                Save {shown.file}
              </a>
            )}
            <button type="button" onClick={() => show(null)}>
              Close
            </button>
          </div>
        </div>
      )}
    </section>
  );
}
