import * as present from 'kontiki/transport';
import { describe, it } from 'vitest';
import { firstRelease, noHistory } from '../promises/first-release.ts';

const release = await firstRelease();
if (release === null) throw new Error(noHistory);
const first: typeof present = await import(`${release}/dist/src/transport/index.js`);

// Successive endpoints in a test alternate between the first release and the current code.
for (const initial of [first, present]) {
  const name = initial === first ? 'first and current release' : 'current and first release';
  first.addressingConformance({ describe, it }, `${name} TCP`, () => {
    let next = initial;
    return {
      endpoint: (at) => {
        const { tcpTransport } = next;
        next = next === first ? present : first;
        return tcpTransport({ listen: at ?? '127.0.0.1:0', reconnect: { fromMs: 5, toMs: 20 } });
      },
    };
  });
}
