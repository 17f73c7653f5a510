import { storageConformance } from 'kontiki/storage/conformance';
import { transportConformance } from 'kontiki/transport';
import { describe, it } from 'vitest';
import { OwnStorage } from './programs/own-storage.ts';
import { OwnTransport } from './programs/own-transport.ts';

// Whoever wrote a storage or a transport for 0.1.0-1 runs these suites in their own tests (docs/promises.md).

storageConformance({ describe, it }, 'own', async () => {
  const storage = new OwnStorage();
  return { storage: () => storage, dispose: async () => {} };
});

transportConformance({ describe, it }, 'own', () => {
  const open = new Map<string, OwnTransport>();
  let made = 0;
  return {
    endpoint: (at) => {
      made += 1;
      return new OwnTransport(open, at ?? `address-${made}`);
    },
  };
});
