import type { Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { openPage } from '../../browser/browser.ts';
import { PATIENTLY } from './instance.ts';

const REPORT_SCORES = `report(null);
  new MutationObserver(() => report([...document.querySelectorAll('li')].map((item) => item.textContent)))
    .observe(document, { subtree: true, childList: true, characterData: true })`;

/** The guide's page `/scores` in Chromium, with cookies of its own. */
export class ScoresPage {
  /** For each document that the tab has loaded, every text that a score has had. */
  readonly shown: Set<string>[] = [];
  readonly statuses: number[] = [];
  readonly #page: Page;
  readonly #problems: readonly string[];

  private constructor(page: Page, problems: readonly string[]) {
    this.#page = page;
    this.#problems = problems;
  }

  static async open(url: string): Promise<ScoresPage> {
    const { page, problems } = await openPage(url);
    onTestFinished(() => page.context().close());
    const opened = new ScoresPage(page, problems);
    await page.exposeFunction('report', (texts: string[] | null) => {
      if (texts === null) opened.shown.push(new Set());
      else for (const text of texts) opened.shown.at(-1).add(text);
    });
    await page.addInitScript(REPORT_SCORES);
    page.on('response', (response) => opened.statuses.push(response.status()));
    // A form that is submitted before its page has hydrated would load another document.
    await page.goto(`${url}scores`, { waitUntil: 'networkidle' });
    return opened;
  }

  /** The browser logs each failed request, which a fault must cause. */
  problems(): string[] {
    return this.#problems.filter((text) => !text.startsWith('Failed to load resource'));
  }

  async logIn(user: string): Promise<void> {
    await this.#page.fill('[name=user]', user);
    await this.#page.getByText('Log in', { exact: true }).click();
  }

  async logOut(): Promise<void> {
    await this.#page.getByText('Log out').click();
    await this.#page.locator('[name=user]').waitFor();
  }

  async logOutElsewhere(): Promise<void> {
    const tab = await this.#page.context().newPage();
    await tab.goto(this.#page.url());
    await new ScoresPage(tab, []).logOut();
    await tab.close();
  }

  /** Submits the form, and returns the message of the answer. */
  async add(round: number, points: number): Promise<string> {
    const key = () => this.#page.inputValue('[name=key]');
    const message = () => this.#page.textContent('output');
    const before = await key();
    await this.#page.fill('[name=round]', String(round));
    await this.#page.fill('[name=points]', String(points));
    await this.#page.getByText('Add', { exact: true }).click();
    const isAnswered = async () => (await key()) !== before || (await message()) === 'please try again';
    await expect.poll(isAnswered, PATIENTLY).toBe(true);
    return message();
  }

  /** Repeats a submission whose outcome is unknown, as the form asks its user to. */
  async addUntilSaved(round: number, points: number): Promise<void> {
    let message = await this.add(round, points);
    while (message === 'please try again') message = await this.add(round, points);
    expect(message).toBe('saved');
  }

  scores(): Promise<string[]> {
    return this.#page.evaluate(
      `[...document.querySelectorAll('li')].map((item) => item.textContent + (item.classList.contains('live') ? '' : ' (not live)'))`,
    );
  }

  /** Waits until all twenty scores are live, with these points by round, and otherwise 0. */
  async shows(points: Record<number, number>): Promise<void> {
    const expected = Array.from({ length: 20 }, (_, at) => String(points[at + 1] ?? 0));
    await expect.poll(() => this.scores(), PATIENTLY).toEqual(expected);
  }

  renderedByServer(): Promise<string> {
    return this.#page.evaluate(`fetch('/scores').then((response) => response.text())`);
  }

  /** Requests values by hand with the page's cookie, and returns the status and data of the first event of each. */
  firstEvents(...values: string[]): Promise<[number, unknown][]> {
    return this.#page.evaluate(async (wanted) => {
      const { body } = await fetch(`/values?${new URLSearchParams(wanted.map((value) => ['v', value]))}`);
      const reader = body.pipeThrough(new TextDecoderStream()).getReader();
      const events = [];
      for (let text = ''; Object.keys(events).length < wanted.length;) {
        text += (await reader.read()).value;
        for (const [, at, status, data] of text.matchAll(/event: \[(\d+),(\d+).*\n.*\ndata: (.*)\n/g))
          events[at] = [Number(status), JSON.parse(data)];
      }
      await reader.cancel();
      return events;
    }, values);
  }
}
