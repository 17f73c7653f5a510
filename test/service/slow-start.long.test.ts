import { expect, it } from 'vitest';
import { moduleWith, started } from './support.ts';

const WAITS = `
import { once } from 'node:events';
export async function machine() {
  const channel = new BroadcastChannel('slow-start');
  await once(channel, 'message');
  channel.close();
  return { stateMachine: { apply() {}, query() {} } };
}`;

it('a member says that it is still starting, and stops saying so once it has started', async () => {
  const channel = new BroadcastChannel('slow-start');
  const warnings: string[] = [];
  const warn = (first: unknown, text = String(first)) => {
    if (!text.includes('still starting')) return;
    warnings.push(text);
    channel.postMessage('loaded');
  };
  await started({ module: moduleWith(WAITS), logger: { info() {}, warn, error() {} } });
  channel.close();
  expect(warnings[0]).toMatch(/^local is still starting after \d\d s: /);
  const count = warnings.length;
  // The next warning would have been due after 10 s.
  await new Promise((resolve) => setTimeout(resolve, 11_000));
  expect(warnings).toHaveLength(count);
});
