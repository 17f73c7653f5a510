import { getEventListeners } from 'node:events';
import { expect, it, vi } from 'vitest';
import { onAbort } from '../../src/platform/on-abort.ts';

it('onAbort shares one event listener, and removes it with the last registration', () => {
  const { signal } = new AbortController();
  const listener = vi.fn();
  const removers = [onAbort(signal, listener), onAbort(signal, listener)];
  for (const remove of removers) {
    expect(getEventListeners(signal, 'abort')).toHaveLength(1);
    remove();
  }
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

it('onAbort passes the reason to the listeners in order, except to one that was removed meanwhile', () => {
  const controller = new AbortController();
  const calls: string[] = [];
  onAbort(controller.signal, () => calls.push('removed before'))();
  onAbort(controller.signal, (reason) => {
    calls.push(`first: ${reason}`);
    removeSecond();
  });
  const removeSecond = onAbort(controller.signal, () => calls.push('second'));
  onAbort(controller.signal, (reason) => calls.push(`third: ${reason}`));
  controller.abort('stop');
  expect(calls).toEqual(['first: stop', 'third: stop']);
  expect(getEventListeners(controller.signal, 'abort')).toEqual([]);
});
