import { expect, it } from 'vitest';
import { cgroupMemoryLimit } from '../../src/platform/system/node-cgroup.ts';

const [v1, v2] = ['5:cpu:/\n4:memory:/a/b\n0::/', '0::/a/b'];

it.each([
  [
    'a reservation',
    v1,
    { 'memory/a/b/memory.limit_in_bytes': 900, 'memory/a/b/memory.soft_limit_in_bytes': 100 },
    900,
  ],
  [
    'a hidden parent',
    v1,
    { 'memory/memory.limit_in_bytes': 900, 'memory/memory.stat': 'rss 1\nhierarchical_memory_limit 500' },
    500,
  ],
  ['a limited parent', v2, { 'a/b/memory.max': 'max', 'a/memory.max': 500 }, 500],
  ['throttling', '0::/', { 'memory.max': 900, 'memory.high': 700, 'memory.low': 100 }, 700],
  ['no limit', v2, { 'a/b/memory.max': 'max' }, Infinity],
  ['no readable file', v2, {}, null],
])('the memory limit of a cgroup with %s', (_, cgroups, files, limit) => {
  const all = { ...files, '/proc/self/cgroup': cgroups };
  expect(cgroupMemoryLimit((path) => `${all[path.replace('/sys/fs/cgroup/', '')] ?? ''}\n`)).toBe(limit);
});
