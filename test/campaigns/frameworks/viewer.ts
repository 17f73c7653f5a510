import { onTestFinished } from 'vitest';
import { openPage } from '../../browser/browser.ts';
import type { Write } from './writer.ts';

/** What the page has shown from a moment on. */
interface Shown {
  readonly since: number;
  /** It is 0 before the first value. */
  readonly total: number;
  readonly isLive: boolean;
}

/** It runs in the page. The time is taken there, so that a busy test process does not distort it. */
const REPORT_CHANGES = `new MutationObserver(() => report(Date.now(), document.querySelector('p')?.textContent ?? ''))
  .observe(document, { subtree: true, childList: true, characterData: true })`;

export type Viewer = Awaited<ReturnType<typeof openViewer>>;

/** Opens the guide's page in Chromium, and records all that it shows. */
export async function openViewer(url: string) {
  const { page, problems } = await openPage(url);
  onTestFinished(() => page.context().close());
  const history: Shown[] = [];
  const requests: string[] = [];
  await page.exposeFunction('report', (since: number, text: string) => {
    history.push({ since, total: Number.parseInt(text, 10) || 0, isLive: text.endsWith('(live)') });
  });
  // The script also runs after each reload, which a development server may cause.
  await page.addInitScript(REPORT_CHANGES);
  await page.reload();
  page.on('request', (request) => requests.push(request.url()));
  return {
    page,
    history,
    requests,
    /** The total that the page shows as live, or -1 if it is not live. */
    liveTotal: (): number => (history.at(-1)?.isLive ? history.at(-1).total : -1),
    /** The browser logs each failed request, which a fault must cause. */
    problems: () => problems.filter((text) => !text.startsWith('Failed to load resource')),
    /** Returns the longest time for which a write had been acknowledged while the page called an older total live. */
    longestStaleMs(writes: readonly Write[]): number {
      const ages = history.map(({ total, isLive }, at) => {
        const missed = isLive ? writes.find((write) => write.total > total) : undefined;
        return missed === undefined ? 0 : (history[at + 1]?.since ?? Date.now()) - missed.acknowledgedAt;
      });
      return Math.max(0, ...ages);
    },
  };
}
