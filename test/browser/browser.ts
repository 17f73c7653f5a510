import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { afterAll, expect, it } from 'vitest';

const executable = findProgram(['chromium', 'chromium-browser', 'google-chrome']);
let running: Promise<Browser> | null = null;

/** Opens a local HTML file, or the address of a test's own server. Anything after `#` becomes the URL fragment. */
export type Open = (file: string, options?: BrowserContextOptions) => Promise<Page>;

/**
 * Registers a test that runs in Chromium. The test also fails if a page that it opens logs an error or
 * warning, throws, or requests any other resource. If Chromium is not installed, the test is skipped, and the
 * summary of the test run says so.
 */
export function itInBrowser(name: string, run: (open: Open) => Promise<void>): void {
  // Register the hook on every call, because test files share this module and each must close the browser.
  afterAll(close);
  // `.ci/run browser` selects the tests by this prefix.
  it(`in Chromium: ${name}`, async ({ skip }) => {
    if (executable === null) return skip('Chromium is not installed; on Debian: apt-get install chromium');
    const opened: OpenedPage[] = [];
    try {
      await run(async (file, options) => {
        const one = await openPage(file, options);
        opened.push(one);
        return one.page;
      });
      expect(opened.flatMap(({ problems }) => problems)).toEqual([]);
    } finally {
      for (const { page } of opened) await page.context().close();
    }
  });
}

export interface OpenedPage {
  readonly page: Page;
  /** The page's console errors and warnings, uncaught exceptions and unexpected requests so far. */
  readonly problems: readonly string[];
}

export async function openPage(file: string, options: BrowserContextOptions = {}): Promise<OpenedPage> {
  if (executable === null) throw new Error('Chromium is not installed');
  running ??= chromium.launch({ executablePath: executable });
  const isServed = file.startsWith('http://127.0.0.1:');
  const context = await (await running).newContext({ ...options, offline: !isServed });
  const page = await context.newPage();
  page.setDefaultTimeout(30_000);
  const problems: string[] = [];
  const [path = '', hash = ''] = file.split('#');
  const pageUrl = isServed ? path : pathToFileURL(path).href;
  page.on('console', (message) => {
    if (message.type() === 'error' || message.type() === 'warning') problems.push(message.text());
  });
  page.on('pageerror', (error) => problems.push(String(error)));
  page.on('request', (request) => {
    const [url = ''] = request.url().split('#');
    const isOwn = isServed ? url.startsWith(pageUrl) : url === pageUrl;
    if (!isOwn && !/^(data|blob):/.test(url)) problems.push(`unexpected request for ${url}`);
  });
  await page.goto(`${pageUrl}#${hash}`);
  return { page, problems };
}

async function close(): Promise<void> {
  const browser = await running;
  running = null;
  await browser?.close();
}

export function findProgram(names: readonly string[]): string | null {
  const folders = (process.env.PATH ?? '').split(delimiter);
  const candidates = names.flatMap((name) => folders.map((folder) => join(folder, name)));
  return candidates.find((path) => canRun(path)) ?? null;
}

function canRun(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
