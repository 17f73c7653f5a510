import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../../lab/world/processes/free-ports.ts';
import type { Observation } from '../../../src/node/base/observation.ts';
import { noticeIn } from '../../../src/node/cluster/notices.ts';
import { tcpTransport } from '../../../src/transport/index.ts';
import { builtRelease, noHistory } from '../../promises/releases.ts';
import { until } from '../../support/waiting.ts';
import { type Node, Nodes, Total } from '../nodes.ts';

const nodes = Nodes.perTest();

it.for(['0.1.0-1', '0.1.0-2'] as const)(
  'a bootstrap node of %s ignores notices, and creates the cluster once the member takes part',
  async (name, { skip }) => {
    const folder = await builtRelease(name);
    if (folder === null) return skip(noHistory);
    const paths = ['index', 'storage/index', 'transport/index'].map(
      (path) => `${folder}/dist/src/${path}.js`,
    );
    const release = Object.assign({}, ...(await Promise.all(paths.map((path) => import(path)))));
    const [first = '', second = ''] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const members = [first, second].map((address, at) => ({ id: `n${at + 1}`, address }));
    const reconnect = { fromMs: 5, toMs: 20 };
    let notices = 0;
    const old: Node = await release.RaftNode.open({
      id: 'n1',
      bootstrap: { members },
      storage: release.memoryStorage(),
      transport: release.tcpTransport({ listen: first, reconnect }),
      stateMachine: new Total(),
      observer: (seen: Observation) => {
        if (seen.kind === 'received' && noticeIn(seen.envelope.message) !== null) notices += 1;
      },
    });
    onTestFinished(() => old.close());
    const reactions: unknown[] = [];
    old.on('joining', (event) => reactions.push(event));
    old.on('transport', (event) => event.kind === 'bad-frame' && reactions.push(event));
    const transport = () => tcpTransport({ listen: second, reconnect });
    const joiner = await nodes.open({ id: 'n2', join: { seeds: members }, transport: transport() });
    await until(() => notices >= 6);
    expect(reactions).toEqual([]);
    await joiner.close();
    await (await nodes.open({ id: 'n2', bootstrap: { members }, transport: transport() })).ready();
  },
);
