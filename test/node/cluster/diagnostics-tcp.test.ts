import { it } from 'vitest';
import { freePorts } from '../../../lab/worlds/world/processes/free-ports.ts';
import { type TcpTransportOptions, tcpTransport } from '../../../src/transport/index.ts';
import { until } from '../../support/waiting.ts';
import { certificateOf } from '../../transport/certificates.ts';
import { type Node, Nodes } from '../nodes.ts';

const nodes = Nodes.perTest();

it('a bootstrap over TCP reports a member that is down, has another id, or has no certificate', async () => {
  const ports = await freePorts(2);
  const members = ['n1', 'n2'].map((id, at) => ({ id, address: `127.0.0.1:${ports[at]}` }));
  const open = (at: number, id: string, tls: TcpTransportOptions['tls']): Promise<Node> => {
    const listen = `127.0.0.1:${ports[at]}`;
    const transport = tcpTransport({ listen, tls, reconnect: { fromMs: 5, toMs: 20 } });
    return nodes.open({ id, transport, ...(id === members[at]?.id ? { bootstrap: { members } } : {}) });
  };
  const n1 = await open(0, 'n1', certificateOf('n1'));
  const reports = (node: Node, pattern: RegExp) => until(() => pattern.test(node.status().notReady ?? ''));
  await reports(n1, /n2 is unreachable \(127\.0\.0\.1:\d+: connect ECONNREFUSED/);

  const duplicate = await open(1, 'n1', certificateOf('n1'));
  await reports(n1, /n2 is unreachable .*does not belong to n2.* correct the id, address or certificate/);
  await duplicate.close();

  const plain = await open(1, 'n2', undefined);
  await reports(plain, /n1 is unreachable .*only TLS connections are accepted/);
  await plain.close();

  const n2 = await open(1, 'n2', certificateOf('n2'));
  await n2.ready();
  await n2.close();
  await reports(n1, /no response from n2 at .*; n2 is unreachable .*ECONNREFUSED/);
});
