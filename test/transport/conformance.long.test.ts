import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { type ConformanceFixture, transportConformance } from '../../src/transport/conformance.ts';
import { encodeEnvelope } from '../../src/transport/index.ts';
import { memoryNetwork } from '../../src/transport/memory.ts';
import { tcpTransport } from '../../src/transport/tcp/transport.ts';
import { certificateOf } from './certificates.ts';

transportConformance({ describe, it }, 'memory', (): ConformanceFixture => {
  const network = memoryNetwork();
  let made = 0;
  return {
    endpoint(at) {
      made += 1;
      return network.transport(at ?? `endpoint ${made}`);
    },
  };
});

transportConformance(
  { describe, it },
  'TCP, encrypted',
  (): ConformanceFixture => ({
    endpoint(at) {
      const tls = { ...certificateOf('n1'), isOf: () => true };
      return tcpTransport({ listen: at ?? '127.0.0.1:0', reconnect: { fromMs: 5, toMs: 20 }, tls });
    },
  }),
);

transportConformance(
  { describe, it },
  'TCP',
  (): ConformanceFixture => ({
    endpoint(at) {
      return tcpTransport({ listen: at ?? '127.0.0.1:0', reconnect: { fromMs: 5, toMs: 20 } });
    },
  }),
);

describe('a transport whose carrier drops messages above a limit', () => {
  /** Runs the cases about large messages. A dropped message moves the clock past the suite's wait. */
  async function runCases(limit: number, declared: number | undefined): Promise<void> {
    const cases: (() => Promise<void>)[] = [];
    const collect = (name: string, body: () => Promise<void>, timeoutMs: number) => {
      expect(timeoutMs).toBeGreaterThan(10_000);
      if (name.includes('large')) cases.push(body);
    };
    transportConformance({ describe: (_, body) => body(), it: collect }, 'limited', () => {
      const network = memoryNetwork();
      let count = 0;
      const endpoint = () => {
        const transport = network.transport(`e${count++}`);
        const send = transport.send.bind(transport);
        transport.send = (envelope) =>
          void (encodeEnvelope(envelope).length <= limit ? send(envelope) : skipMs(11_000));
        return Object.defineProperty(transport, 'messageBytesMax', { value: declared });
      };
      return { endpoint };
    });
    expect(cases).toHaveLength(2);
    for (const body of cases) await body();
  }

  function skipMs(ms: number): void {
    const now = performance.now.bind(performance);
    setImmediate(() => vi.spyOn(performance, 'now').mockImplementation(() => now() + ms));
    onTestFinished(() => void vi.restoreAllMocks());
  }

  it('fails unless it declares that limit', () =>
    expect(runCases(4 * 2 ** 20, undefined)).rejects.toThrow('declare it as `messageBytesMax`'));

  it('fails if it declares more than it carries', () =>
    expect(runCases(4 * 2 ** 20, 5 * 2 ** 20)).rejects.toThrow('lower its `messageBytesMax`'));

  it.each([2 ** 20, 4 * 2 ** 20])('passes if it declares its limit of %d bytes', (limit) =>
    runCases(limit, limit),
  );
});
