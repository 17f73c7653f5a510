import { expect, it } from 'vitest';
import { clusterViewOf } from '../../../../cli/operate/cluster/cluster-view.ts';
import { diagnose } from '../../../../cli/operate/cluster/diagnosis/diagnosis.ts';
import { Operator } from './operator.ts';

const timing = (heartbeatIntervalMs: number, electionTimeoutMinMs: number) => ({
  heartbeatIntervalMs,
  electionTimeoutMinMs,
});
const [SLOW, HALFWAY, FAST] = [timing(1000, 3000), timing(100, 3000), timing(100, 500)];

it("status notes a voter's heartbeat that outlasts another member's election timeout, and no other difference", () =>
  Operator.play(async ({ cluster }) => {
    const statuses = cluster.nodes.map((node) => node.status());
    expect(statuses[0].timing).toEqual(FAST);
    const notesOf = (timings: unknown[], learner?: string): string[] => {
      const { voters } = statuses[0].configuration;
      const configuration = {
        ...statuses[0].configuration,
        voters: voters.filter(({ id }) => id !== learner),
        learners: voters.filter(({ id }) => id === learner),
      };
      const members = statuses.map((own, at) => {
        const status = { ...own, configuration, timing: timings[at] };
        return { id: own.id, address: own.id, status, error: null };
      });
      const { notes } = diagnose(clusterViewOf({ members }), 0);
      return notes.filter(({ kind }) => kind === 'heartbeat-outlasts-timeout').map(({ message }) => message);
    };
    expect(notesOf([SLOW, HALFWAY, FAST])).toEqual([
      expect.stringContaining('interval of a (1000 ms) outlasts the election timeout of c (500 ms).'),
    ]);
    expect(notesOf([SLOW, SLOW, FAST], 'c')).toHaveLength(1);
    // These are the two steps of the safe order.
    expect(notesOf([SLOW, SLOW, HALFWAY])).toEqual([]);
    expect(notesOf([HALFWAY, HALFWAY, FAST])).toEqual([]);
    expect(notesOf([timing(400, 3000), FAST, FAST])).toEqual([]);
    // A learner sends no heartbeats, and a member of 0.10.0 reports no timing.
    expect(notesOf([FAST, FAST, SLOW], 'c')).toEqual([]);
    expect(notesOf([undefined, undefined, FAST])).toEqual([]);
  }));
