import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { temporaryFolderForFile } from '../support/folders.ts';
import { itInBrowser, openPage } from './browser.ts';

const folder = temporaryFolderForFile();

function pageOf(name: string, content: string): string {
  const file = join(folder, name);
  writeFileSync(file, `<!doctype html><title>${name}</title>${content}`);
  return file;
}

itInBrowser('the browser harness reports no problems for a self-contained page', async (open) => {
  const page = await open(pageOf('alone.html', '<button onclick="this.textContent = 2">1</button>'));
  await page.getByRole('button').click();
  expect(await page.getByRole('button').textContent()).toBe('2');
});

itInBrowser(
  "the browser harness reports a page's requests, console errors and exceptions as problems",
  async () => {
    writeFileSync(join(folder, 'other.css'), 'p { color: red }');
    const { page, problems } = await openPage(
      pageOf(
        'needy.html',
        '<link rel="stylesheet" href="other.css"><script>console.error("oh"); throw 1</script>',
      ),
    );
    await page.context().close();
    expect(problems).toHaveLength(3);
    expect(problems.join('\n')).toMatch(/unexpected request for file:.*other\.css/);
    expect(problems.join('\n')).toContain('oh');
  },
);
