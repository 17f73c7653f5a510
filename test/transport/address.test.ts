import { describe, expect, it } from 'vitest';
import { formatAddress, isWildcard, parseAddress } from '../../src/transport/address.ts';

describe('parseAddress() and formatAddress()', () => {
  const good: readonly [string, string, number][] = [
    ['127.0.0.1:7001', '127.0.0.1', 7001],
    ['node-1.example:1', 'node-1.example', 1],
    ['[::1]:65535', '::1', 65535],
    ['localhost:0', 'localhost', 0],
  ];
  for (const [text, host, port] of good) {
    it(`round-trip the valid address ${text}`, () => {
      const address = parseAddress(text);
      expect(address).toEqual({ host, port });
      if (typeof address !== 'string') expect(formatAddress(address)).toBe(text);
    });
  }

  for (const text of [
    '',
    'host',
    ':7001',
    'host:',
    'host:port',
    'host:65536',
    'host:-1',
    '::1:7001',
    'a b:1',
    '[]:1',
  ]) {
    it(`reject the invalid address ${JSON.stringify(text)} with a message that shows the expected format`, () => {
      expect(parseAddress(text)).toMatch(/is not an address: expected host:port, such as/);
    });
  }
});

describe('detecting an address that listens on every interface (isWildcard)', () => {
  it.each(['0.0.0.0', '0', '::', '::0', '0:0:0:0:0:0:0:0', '::ffff:0.0.0.0'])(
    'returns true for a wildcard address: %s',
    (host) => {
      expect(isWildcard({ host, port: 7001 })).toBe(true);
    },
  );

  it.each(['127.0.0.1', '10.0.0.0', '::1', '0::1', 'fe80::', 'localhost', 'a0'])(
    'returns false for any other address: %s',
    (host) => {
      expect(isWildcard({ host, port: 7001 })).toBe(false);
    },
  );
});
