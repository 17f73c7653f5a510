/** The edit that a user makes to a program of the previous release, because this release breaks that program on purpose. */
export interface UpgradeStep {
  /** Words from the column "Change" of one row in the changelog's table "Before you upgrade". */
  readonly change: string;
  /** The previous release's README, or one of its files in `docs/guide`, `examples` or `scenarios`. */
  readonly file: string;
  /** Every occurrence of this text in the file is replaced with `after`. */
  readonly before: string;
  readonly after: string;
}

/** The tests in this folder apply these edits before they run the programs. A release empties the list. */
export const upgradeSteps: readonly UpgradeStep[] = [
  {
    change: 'and obey `runs`',
    file: 'examples/typescript/hotel.test.ts',
    before: 'timeMs: 10_000,',
    after: '',
  },
  {
    change: 'and obey `runs`',
    file: 'docs/guide/hand-written.md',
    before: 'timeMs: 20_000, // The test opens',
    after: '// The test opens',
  },
  {
    change: '`network.tcp.old-clients` is gone',
    file: 'scenarios/tcp-streams.yaml',
    before: ' old-clients: 50%,',
    after: '',
  },
  {
    change: 'A state machine serves one `open`',
    file: 'docs/guide/operating-nodes.md',
    before: 'RaftNode.open({ id, stateMachine,',
    after: 'RaftNode.open({ id, stateMachine: { ...stateMachine },',
  },
  {
    change: 'A temporary member opens no port',
    file: 'docs/guide/clients.md',
    before: 'start({ temporary: true,',
    after: 'start({ temporary: true, insecure: true,',
  },
];
