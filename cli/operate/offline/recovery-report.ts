import type { RecoveryAccount } from '../../../src/storage/index.ts';
import { formatCount, formatCounted } from '../../../src/tooling/quantities.ts';

type Survivor = RecoveryAccount['survivors'][number];

/**
 * Formats the report that `kontiki recover` asks the operator to confirm: which surviving replica the new
 * cluster is built from, which entries may be lost, and which may become committed.
 */
export function formatRecoveryReport(report: RecoveryAccount): string {
  return [
    `Recovery of cluster ${report.clusterId}, group ${report.group}.`,
    section('Survivors', report.survivors.flatMap(formatSurvivor)),
    section('Chosen survivor', formatChoice(report)),
    section('What may be lost', formatLoss(report)),
    section('What may become committed', formatNewlyCommitted(report)),
  ].join('\n\n');
}

function section(title: string, lines: readonly string[]): string {
  return `${title}\n${lines.map((line) => `  ${line}`).join('\n')}`;
}

function formatSurvivor({ directory, identity, held, damage }: Survivor): string[] {
  const replica =
    identity === null
      ? 'unknown replica'
      : `${identity.id}, incarnation ${identity.incarnation}, boot ${identity.boot}`;
  if (held === null) return [`${directory}: ${replica}`, `  damaged, so not used: ${damage}`];
  const { hardState, log, snapshot } = held;
  const lost =
    damage === null
      ? []
      : [`  only its log is usable, and it may lack entries that it acknowledged: ${damage}`];
  const vote = hardState.votedFor === null ? 'no vote' : `voted for ${hardState.votedFor.id}`;
  const last = log.runs.at(-1)?.term ?? log.floor.term;
  return [
    `${directory}: ${replica}`,
    `  term ${hardState.term}, ${vote}; log from ${log.floor.index + 1} to ${log.lastIndex}, last entry in term ${last}`,
    snapshot === null
      ? '  no snapshot'
      : `  snapshot at entry ${snapshot.index} (term ${snapshot.term}), ${formatCounted(snapshot.size, 'byte')}`,
    ...lost,
  ];
}

function formatChoice({ chosen, last, leftOut, voters, isQuorum, omitted }: RecoveryAccount): string[] {
  const lines = [
    `${chosen.directory} is chosen. Its log reaches the index of every snapshot found, and its last entry,`,
    `${last.index} in term ${last.term}, is the most up to date (highest term, then highest index).`,
    leftOut.length === 0
      ? 'It holds everything that the other undamaged survivors hold.'
      : 'It does not hold everything that the others hold; see below.',
    `Of the ${formatCounted(voters.all, 'voter')} in its configuration, ${formatCount(voters.surviving)} ${voters.surviving === 1 ? 'is' : 'are'} among the undamaged survivors.`,
  ];
  if (!isQuorum || omitted !== undefined) return lines;
  return [
    ...lines,
    'THAT IS A MAJORITY: start them as they are, and they continue as the same cluster with no data loss. Recover only',
    'if they cannot be started.',
  ];
}

function formatLoss({ chosen, last, leftOut, survivors, isQuorum, omitted }: RecoveryAccount): string[] {
  const lines: string[] = [];
  if (omitted !== undefined) {
    lines.push(
      `- The commands that --omit names, with their retries: the entries ${omitted.join(', ')}. If one of them was`,
      '  applied, later commands may now have other results than their callers received.',
    );
  }
  if (isQuorum)
    lines.push(`- No ${omitted ? 'other ' : ''}acknowledged entries, because the survivors are a majority.`);
  else {
    lines.push(
      '- Acknowledged entries that only the lost members had. Their number is unknown. To estimate it,',
      `  compare ${last.index} with the highest raft_commit_index that your monitoring recorded for any member, and ask`,
      '  clients which of their writes were acknowledged last.',
    );
  }
  for (const { by, from, to } of leftOut) {
    lines.push(
      `- Entries ${from} to ${to.index} (the last in term ${to.term}) of ${by.directory}. The chosen log has different entries`,
      '  at those indexes, or none. The survivors do not show which were acknowledged. To keep these entries instead,',
      `  recover from ${by.directory} alone.`,
    );
  }
  for (const { directory } of survivors.filter(({ held }) => held === null)) {
    lines.push(`- Entries that only ${directory} holds, because it is damaged. Keep that directory.`);
  }
  lines.push(
    `- The surviving directories themselves are not changed. Keep ${chosen.directory} and the others.`,
  );
  return lines;
}

function formatNewlyCommitted({ chosen, last }: RecoveryAccount): string[] {
  const committedIndex = chosen.held.snapshot?.index ?? 0;
  const count = last.index - committedIndex;
  if (count === 0)
    return ['- Nothing: all retained entries are in the snapshot, and were already committed.'];
  return [
    `- ${formatCounted(count, 'entry', 'entries')} after entry ${committedIndex}, up to ${last.index}. Most were already committed. The last ones may`,
    '  not have been, but will be now: a command whose proposal ended with OutcomeUnknown may be applied.',
  ];
}
