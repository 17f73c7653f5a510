import { expect, it, vi } from 'vitest';
import { firstViolation } from '../zoo/first-violation.ts';
import { groupsLoseProcesses } from '../zoo/scenarios.ts';

// The bug: all groups of a storage keep their snapshots in one place.
vi.mock('../../../src/host/group-instance.ts', async (original) => {
  const real = await original<typeof import('../../../src/host/group-instance.ts')>();
  class GroupInstance extends real.GroupInstance {
    readonly #of: ConstructorParameters<typeof real.GroupInstance>[0];
    constructor(...options: ConstructorParameters<typeof real.GroupInstance>) {
      super(...options);
      this.#of = options[0];
    }
    override snapshots() {
      return this.#of.storage.snapshots('default');
    }
  }
  return { ...real, GroupInstance };
});

it('the lab catches a snapshot that is of another group', async () => {
  const found = await firstViolation(groupsLoseProcesses, 3);
  expect(found?.violation).toMatchObject({ checker: 'log-matching' });
});
