import { expect, it, onTestFinished, vi } from 'vitest';
import { Dispatcher } from '../../src/client/dispatcher.ts';
import { clientSettings } from '../../src/client/options.ts';

it('closing ends every backoff, also one that begins afterwards, and leaves no timer', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const dispatcher = new Dispatcher([], clientSettings('unused=127.0.0.1:1'), 1000);
  const backOff = () => new Promise<void>((resolve) => dispatcher.afterBackoff(10, resolve));
  const before = backOff();
  dispatcher.close();
  const after = backOff();
  expect(vi.getTimerCount()).toBe(0);
  await Promise.all([before, after]);
});
