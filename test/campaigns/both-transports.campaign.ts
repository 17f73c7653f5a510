import * as present from 'kontiki/transport';
import { describe, it } from 'vitest';
import { builtRelease, noHistory, releaseNames } from '../promises/releases.ts';

for (const release of releaseNames) {
  const folder = await builtRelease(release);
  if (folder === null) throw new Error(noHistory);
  const released: typeof present = await import(`${folder}/dist/src/transport/index.js`);

  // Successive endpoints in a test alternate between the release and the current code.
  for (const initial of [released, present]) {
    const name = initial === released ? `${release} and current release` : `current and ${release} release`;
    released.addressingConformance({ describe, it }, `${name} TCP`, () => {
      let next = initial;
      return {
        endpoint: (at) => {
          const { tcpTransport } = next;
          next = next === released ? present : released;
          return tcpTransport({ listen: at ?? '127.0.0.1:0', reconnect: { fromMs: 5, toMs: 20 } });
        },
      };
    });
  }
}
