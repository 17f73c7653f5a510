import type { VersionRange } from '../../common/status/node-status.ts';
import type { RequestId } from '../../raft/identity.ts';
import { MalformedFrame } from '../../transport/errors.ts';
import { HeaderReader } from '../../transport/wire/header-reader.ts';
import { HeaderWriter } from '../../transport/wire/header-writer.ts';

/** The versions that a replica supports of each feature, by the feature's name. */
export type Features = ReadonlyMap<string, VersionRange>;

/**
 * The body of a feature query and of the report that answers it: one MessagePack array with the boot and
 * sequence of the query's id, and then the name, lowest version and highest version of each feature. A query
 * lists no features. Bytes after the array are ignored, so that a later release can add to it.
 */
export interface FeatureReport {
  readonly queryId: RequestId;
  readonly features: Features;
}

export function encodeFeatureReport({ queryId, features }: FeatureReport): Uint8Array {
  const writer = new HeaderWriter().requestId(queryId);
  for (const [name, { min, max }] of features) {
    writer.name('feature', name).integer('min', min, 1).integer('max', max, min);
  }
  return writer.pack();
}

/** Returns null if the body is malformed. */
export function parseFeatureReport(body: Uint8Array): FeatureReport | null {
  try {
    const reader = new HeaderReader(body);
    const count = reader.arrayLength('report');
    if (count % 3 !== 2) return null;
    const queryId = reader.requestId();
    const features = new Map<string, VersionRange>();
    for (let left = count - 2; left > 0; left -= 3) {
      const name = reader.name('feature');
      const min = reader.integer('min', 1);
      features.set(name, { min, max: reader.integer('max', min) });
    }
    return { queryId, features };
  } catch (error) {
    if (error instanceof MalformedFrame) return null;
    throw error;
  }
}
