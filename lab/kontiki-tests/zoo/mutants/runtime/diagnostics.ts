import type { Mutant } from '../../mutant.ts';

/** Bugs in what replicas and clients report: diagnoses, refusals, events and traces. */
export const diagnosticMutants: readonly Mutant[] = [
  {
    name: 'refusing-member-stays-silent',
    description: 'A replica that takes no part in a bootstrap does not tell the others why.',
    source: 'found by review of Kontiki',
    file: 'src/node/membership/notices.js',
    edits: [
      {
        find: 'export function noticeIn(message) {',
        plant: 'export function noticeIn(message) {\nreturn null;',
      },
    ],
  },
  {
    name: 'bootstrap-blames-the-first-member',
    description:
      'A waiting replica names only the member that would bootstrap, and not the one that is in its way.',
    source: 'found by review of Kontiki',
    file: 'src/node/membership/describe-waiting.js',
    edits: [{ find: '...whyNoBootstrapBy(id, situation),', plant: '' }],
  },
  {
    name: 'client-waits-for-a-replaced-cluster',
    description: 'After a restore, every call of a running client waits out its timeout.',
    source: 'found by review of Kontiki',
    file: 'src/client/cluster-view.js',
    edits: [{ find: 'findObstacle(refusals)', plant: 'null' }],
  },
  {
    name: 'invalid-change-is-not-refused',
    description: 'A malformed membership change is passed on to the Raft core.',
    source: 'docs/reference/errors.md',
    file: 'src/node/raft-node.js',
    edits: [
      {
        find: 'validateChange(change, changedAddressCheck(transport, this.#parts.replica.lastState))',
        plant: '[]',
      },
    ],
  },
  {
    name: 'class-instance-is-refused',
    description: 'A command that is an instance of a class with plain fields cannot be proposed.',
    source: 'release 0.1.0 of Kontiki',
    file: 'src/common/codec/value-packer.js',
    edits: [
      { find: 'this.#instance(value, depth, prototype);', plant: "throw new TypeError('not plain data');" },
    ],
  },
  {
    name: 'thrown-value-hides-the-failure',
    description:
      'A replica fails with a TypeError of its own if `apply` throws a value that `String` rejects.',
    source: 'found by review of Kontiki',
    file: 'src/node/apply/applier.js',
    edits: [
      {
        find: 'function applyFailed(entry, cause) {',
        plant: 'function applyFailed(entry, cause) {\nconst messageOf = String;',
      },
    ],
  },
  {
    name: 'hosted-node-gets-no-transport-events',
    description: 'A host does not pass the events of its transport on to its nodes.',
    source: 'found by review of Kontiki',
    file: 'src/host/shared-endpoint.js',
    edits: [{ find: 'this.#groups.get(group)?.observe(event);', plant: ';' }],
  },
];
