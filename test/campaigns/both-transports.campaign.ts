import * as present from 'kontiki/transport';
import { describe, it } from 'vitest';
import { builtRelease, noHistory, previousRelease } from '../../tools/releases.ts';

const folder = await builtRelease(previousRelease);
if (folder === null) throw new Error(noHistory);
const released: typeof present = await import(`${folder}/dist/src/transport/index.js`);

// Successive endpoints in a test alternate between the previous release and this build.
for (const initial of [released, present]) {
  const name =
    initial === released ? `${previousRelease} and this build` : `this build and ${previousRelease}`;
  released.addressingConformance({ describe, it }, `TCP of ${name}`, () => {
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
