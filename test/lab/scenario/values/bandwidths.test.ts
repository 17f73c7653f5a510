import { expect, it } from 'vitest';
import {
  bandwidthExpected,
  bandwidthPattern,
  parseBandwidth,
} from '../../../../lab/model/scenario/values/bandwidths.ts';
import { parseScenario } from '../../../../lab/scenarios/parser/parse.ts';

it.each([
  ['100Mbps', 12_500_000],
  ['100 Mbit/s', 12_500_000],
  ['100Mb/s', 12_500_000],
  ['100mbit', 12_500_000],
  ['1gbit', 125_000_000],
  ['56kbps', 7000],
  ['1Mibit', 131_072],
  ['2MB/s', 2_000_000],
  ['2MBps', 2_000_000],
  ['2MiB', 2_097_152],
  ['8bps', 1],
])('the bandwidth %s is %i bytes per second', (text, bytes) => {
  expect(parseBandwidth(text)).toEqual({ ok: true, value: bytes });
  expect(text).toMatch(new RegExp(bandwidthPattern));
});

it.each([
  ['100mbps', '100Mbps for bits or 100MB/s for bytes; in lower case, this unit can mean either'],
  ['100Mb', 'a size in bytes, such as 100MB; a lower-case b can mean bits'],
  ['7bps', 'at least 1B per second'],
  ['0', 'at least 1B per second'],
  ['100', bandwidthExpected],
  ['1MB/min', bandwidthExpected],
])('the bandwidth %s is refused with its cause', (text, expected) => {
  expect(parseBandwidth(text)).toEqual({ ok: false, expected });
});

it('the baseline, a link and a fault each take a bandwidth in bits', () => {
  const { network, timeline } = parseScenario(`duration: 5s
network: {bandwidth: 1Gbps, links: [{on: n1, bandwidth: 100Mbps}]}
timeline: [{at: 1s, network: {on: n2, bandwidth: 8kbit}}]`);
  expect([network, network.links?.[0], timeline[0]?.fault]).toMatchObject(
    [125_000_000, 12_500_000, 1000].map((bytesPerSecond) => ({ bytesPerSecond })),
  );
});
