import { afterEach, expect, it, vi } from 'vitest';
import { parseScenario, runScenario } from '../../../lab/index.ts';
import { GroupLog } from '../../../src/storage/disk/log/group-log.ts';

afterEach(() => vi.restoreAllMocks());

it('a storage that fails without an injected fault is a violation', async () => {
  const { write } = GroupLog.prototype;
  let writes = 0;
  vi.spyOn(GroupLog.prototype, 'write').mockImplementation(function (request) {
    return ++writes === 30
      ? Promise.reject(this.fail('a planted bug', undefined))
      : write.call(this, request);
  });
  const { violation } = await runScenario(parseScenario('duration: 2s\ntimeline: []'), { seed: 1 });
  expect(violation.message).toMatch(/which no fault had hit.*a planted bug/s);
});
