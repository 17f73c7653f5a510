import { connect } from 'kontiki/client';
import { beforeEach, expect, it, vi } from 'vitest';
import { logCodec, msgpackCodec } from '../../src/common/codec/command-codec.ts';
import { VirtualCluster } from '../support/virtual-cluster.ts';

const warnings = (): string[] => vi.mocked(process.emitWarning).mock.calls.map(([text]) => String(text));

beforeEach(() => {
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  return () => spy.mockRestore();
});

it('a node and a client warn once for each class whose methods a command loses, and still propose it', async () => {
  class Amount {
    cents = 5;
    plus() {}
  }
  class Price extends Amount {}
  const newRate = () =>
    new (class Rate {
      percent() {
        return 1;
      }
    })();
  const cluster = new VirtualCluster(() => ({ apply: (command) => command, query() {} }));
  cluster.options = { serveClients: true };
  await cluster.play(async () => {
    const { leader } = await cluster.bootstrap(['n1']);
    const client = connect({ members: cluster.members, platform: cluster.clientPlatform });
    for (const _ of [1, 2]) {
      expect(await leader.propose({ items: [new Price()] })).toEqual({ items: [{ cents: 5 }] });
      await client.propose(newRate());
    }
    await client.close();
    await cluster.close();
  });
  expect(warnings()).toEqual([
    expect.stringMatching(/instance of Price.*without plus/),
    expect.stringMatching(/instance of Rate.*without percent/),
  ]);
});

it('values that lose no method, refused commands and other uses of the codec cause no warning', () => {
  class Fields {
    cents = 5;
  }
  class Converted {
    toJSON() {
      return 5;
    }
  }
  class Unsent {
    plus() {}
  }
  const codec = logCodec();
  codec.encode([
    new Fields(),
    new Converted(),
    new Date(),
    new Set(),
    new TypeError('x'),
    Buffer.of(1),
    /a/,
    Object.create(null),
  ]);
  expect(() => codec.encode([new Unsent(), new Map()])).toThrow('is a Map');
  codec.encode(new Fields());
  msgpackCodec().encode(new Unsent());
  expect(warnings()).toEqual([]);
});

it('a URL arrives as its text without a warning, unlike a class of the application that resembles it', () => {
  const codec = logCodec();
  expect(codec.decode(codec.encode(new URL('https://example.com/a')))).toBe('https://example.com/a');
  expect(warnings()).toEqual([]);
  class Link extends URL {
    follow() {}
  }
  const Namesake = class URL {
    shorten() {}
  };
  codec.encode([new Link('https://example.com'), new Namesake()]);
  expect(warnings()).toEqual([
    expect.stringMatching(/instance of Link.*without follow/),
    expect.stringMatching(/instance of URL.*without shorten/),
  ]);
});
