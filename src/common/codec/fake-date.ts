/** The classes of `@sinonjs/fake-timers`, which Vitest uses, and of `vi.setSystemTime` without fake timers. */
const FAKE_CLASSES = ['ClockDate', 'MockDate'];

/**
 * Returns whether a prototype belongs to a subclass with which a test runner replaces `Date`. Its instances
 * outlive the replacement, so a comparison with the current `Date` is not enough.
 *
 * The test is narrow on purpose. A definition refuses an application's own subclass, and a stored command must
 * get that refusal on every release.
 */
export function isFakeDatePrototype({ constructor: type }: object): boolean {
  return FAKE_CLASSES.includes(type?.name) && Object.hasOwn(type, 'now');
}
