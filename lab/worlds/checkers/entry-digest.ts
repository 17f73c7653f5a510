import type { Entry } from '../../../src/raft/log/entry.ts';
import type { Configuration } from '../../../src/raft/membership/configuration.ts';
import { type Digest, digestValue, mixBytes, mixString, startDigest } from '../workload/digest.ts';

/** Hashes the content of an entry, excluding its index and term, to a safe integer. */
export function entryDigest(entry: Entry): number {
  if (entry.kind === 'noop') return 0;
  const digest = startDigest();
  if (entry.kind === 'command' || entry.kind === 'session') {
    if (entry.kind === 'session') mixString(digest, entry.kind);
    mixBytes(digest, entry.payload);
  } else {
    mixString(digest, entry.clusterId);
    mixConfiguration(digest, entry.configuration);
  }
  return digestValue(digest);
}

/** Hashes all fields of a configuration to a safe integer. */
export function configurationDigest(configuration: Configuration): number {
  const digest = startDigest();
  mixConfiguration(digest, configuration);
  return digestValue(digest);
}

function mixConfiguration(digest: Digest, configuration: Configuration): void {
  const { id, voters, outgoing, learners, retired } = configuration;
  mixString(digest, id);
  for (const set of [voters, outgoing, learners]) {
    const all = set.map((m) => [m.id, m.incarnation, m.address, Object.entries(m.metadata ?? {}).sort()]);
    mixString(digest, JSON.stringify(all));
  }
  mixString(digest, retired.map((m) => `${m.id}/${m.incarnation}`).join(' '));
}
