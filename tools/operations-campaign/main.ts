import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import type { CommandDefinition } from '../../cli/command.ts';
import { messageOf, untilInterrupted } from '../../cli/environment.ts';
import { exitCode } from '../../cli/exit-code.ts';
import { durationOption } from '../../cli/option-values.ts';
import { scratchFolder } from '../../cli/scratch-folder.ts';
import { formatCount } from '../../src/tooling/quantities.ts';
import { refuseInput, runTool } from '../tool.ts';
import { Guide } from './guide.ts';
import { expectWrites, Load } from './load.ts';
import { Project } from './project.ts';

const definition = {
  name: 'campaign operations',
  description: "Run the guide's commands for operators against real processes, with TLS and under load.",
  parameters: {
    '--pause <duration>': { help: 'pause of each of the 8 writers between two writes', default: '25ms' },
  },
} as const satisfies CommandDefinition;

const FIRST_IDS = ['n1', 'n2', 'n3'];

await runTool(definition, async (args, env) => {
  const problems: string[] = [];
  const pauseMs = durationOption('--pause', args.pause, problems);
  if (problems.length > 0) return refuseInput(env, definition, problems);
  return untilInterrupted(env, async (signal) => {
    const folder = scratchFolder(tmpdir(), 'kontiki-operations-', 'the servers');
    let project: Project | undefined;
    try {
      project = await Project.create(folder, env, signal);
      env.print(`\nPassed. ${await followGuide(new Guide(), project, pauseMs)}\n`);
      return exitCode.ok;
    } catch (error) {
      signal.throwIfAborted();
      env.printError(`\nFailed: ${messageOf(error)}\n`);
      return exitCode.violation;
    } finally {
      await project?.close();
      rmSync(folder, { recursive: true, force: true });
    }
  });
});

/** Returns a summary of what was checked. */
async function followGuide(guide: Guide, project: Project, pauseMs: number): Promise<string> {
  await project.shell(guide.block('--members n1'));
  project.edit('kontiki.yaml', () => guide.block('ca: ', 'yaml'));
  await project.startAndWait(FIRST_IDS);

  const load = new Load(project, pauseMs);
  const beforeBackup = await operate(guide, project, load).finally(() => load.stop());
  await expectWrites(project, load.acknowledged);
  await project.stopAll();

  await project.shell(guide.block('kontiki restore'));
  await project.startAndWait(FIRST_IDS);
  await expectWrites(project, beforeBackup);
  // The last write came long after the backup. Finding it would mean that the servers still use their old data.
  await expectWrites(project, load.acknowledged.slice(-1), 0);
  await project.stopAll();

  const recover = guide.block('kontiki recover').trimEnd();
  const [confirmation] = /--confirm \S+/.exec(await project.shell(recover, exitCode.notConfirmed)) ?? [];
  await project.shell(`${recover.slice(recover.indexOf('npx'))} ${confirmation}`);
  await project.startAndWait(FIRST_IDS);
  await expectWrites(project, beforeBackup);
  await project.stopAll();

  const untaken = guide.untakenCommands;
  if (untaken.length > 0) throw new Error(`these commands of the guide were not run:\n${untaken.join('')}`);
  return (
    `Of ${formatCount(load.sent)} writes, ${formatCount(load.acknowledged.length)} were acknowledged, and none of those was lost. ` +
    `The restored cluster has all ${formatCount(beforeBackup.length)} that were acknowledged before the backup began.`
  );
}

/** Performs the tasks on the running cluster, and returns the writes acknowledged before the backup began. */
async function operate(guide: Guide, project: Project, load: Load): Promise<string[]> {
  const connect = guide.block('KONTIKI_CONFIG');
  const run = async (
    words: string,
    expectedOutput: string,
    expectedCode: number = exitCode.ok,
  ): Promise<void> => {
    const before = load.acknowledged.length;
    const output = await project.shell(connect + guide.block(words), expectedCode);
    if (!output.includes(expectedOutput)) throw new Error(`expected "${expectedOutput}" in the output`);
    if (load.acknowledged.length === before) throw new Error('no write was acknowledged during the command');
  };
  const startNewServer = async (digit: string): Promise<void> => {
    const forServer = (text: string): string => text.replaceAll('4', digit);
    project.edit('members.mjs', (text) =>
      text.replace(/^\];/m, `${forServer(guide.block("'n4'", 'text'))}];`),
    );
    await project.shell(forServer(guide.block('--members n4')));
    project.start(`n${digit}`);
  };

  await run('until', 'is healthy');
  const asClient = 'npx kontiki backup stolen.backup --cert certs/client.pem --key certs/client.key';
  await project.shell(connect + asClient, exitCode.unavailable);
  await project.shell('test ! -e stolen.backup');

  await startNewServer('4');
  await run('member add', 'Voters: n1, n2, n3, n4');
  await run('member remove', 'Voters: n2, n3, n4');
  await project.stop('n1', null);
  await project.shell(`${connect}npx kontiki transfer-leader n2`);
  await project.stop('n4', 'SIGKILL');
  await project.shell(`${connect}until npx kontiki status | grep 'member replace n4'; do sleep 1; done`);
  await run('kontiki status', 'is degraded', exitCode.degraded);
  // While n4 is down, this would leave only one of two voters.
  await project.shell(`${connect}npx kontiki member remove n2`, exitCode.refused);
  await startNewServer('5');
  await run('member replace', 'Voters: n2, n3, n5');

  await run('transfer-leader', 'n3 is the leader');
  await run('kontiki snapshot', 'snapshot');
  const beforeBackup = [...load.acknowledged];
  await run('kontiki backup', 'monday.backup');
  await run('kontiki verify', 'monday.backup');
  await run('rm certs/n2.pem', 'n2.pem');
  await run('kontiki check', 'agree');
  await run('kontiki repair', 'n3 now has the state of n2');
  await run('kontiki check', 'agree');

  project.edit('counters.mjs', (program) => guide.edit(program));
  await run('kontiki upgrade', '', exitCode.refused);
  for (const id of project.running) {
    await project.stop(id);
    project.start(id);
    await run('until', 'is healthy');
  }
  await run('kontiki upgrade', 'Version 2 is active');
  await run('until', '2 (1-2)');
  return beforeBackup;
}
