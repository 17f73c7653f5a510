// Runs the commands in the guides exactly as they are written.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { codeBlocks, expectIn, fetchWithRetry, runShell, Terminals } from './doc-steps.mjs';

/** Follows docs/guide/quick-start.md, which creates the TypeScript template, calls its servers and tests it. */
export async function tryQuickStart(docs, first) {
  const commandsOf = (section) => codeBlocks(join(docs, 'guide', 'quick-start.md'), section, 'sh');
  const [init, start, requests] = commandsOf('Replicate a state machine');
  runShell(init, first);
  const project = join(first, 'hotel');
  const terminals = new Terminals(project);
  try {
    // The guide's variables also apply to `npm start`.
    terminals.startWith(
      { KONTIKI_SECRET_FILE: /KONTIKI_SECRET_FILE=(\S+)/.exec(start)[1] },
      'dist/cluster.js',
    );
    for (const id of initialIds) await fetchWithRetry(`${http(id)}/ready`);
    expectIn(runShell(requests, project).stdout, '"revenue":160');
    const variables = start.match(/^export .*\n/gm).join('');
    runShell(`${variables}npx kontiki rows bookings`, project);
    runShell(`${variables}env -u KONTIKI_SECRET_FILE npx kontiki status`, project, UNAVAILABLE);
    await terminals.stopAll();
  } finally {
    terminals.killAll();
  }
  runShell(commandsOf('Run a fault scenario')[0], project);
  expectIn(runShell(commandsOf('Test a property')[0], project).stdout, 'pass 2');
  runShell(commandsOf('Use the ready-made service')[0], first);
}

/**
 * Performs the main tasks in docs/guide/operating-nodes.md without TLS, on a cluster that already holds data.
 * `npm run campaign operations` performs all of them, with TLS and under load.
 */
export async function tryOperations(docs, project) {
  const page = join(docs, 'guide', 'operating-nodes.md');
  const [line] = codeBlocks(page, 'Add, replace and remove members', 'text');
  const connect = 'export KONTIKI_CONFIG=kontiki.yaml\n';
  const [, add, remove] = codeBlocks(page, 'Add, replace and remove members', 'sh');
  const [backup, , restore, recover] = codeBlocks(page, 'Back up and restore', 'sh');
  const members = join(project, 'members.mjs');
  const originalMembers = readFileSync(members, 'utf8');
  const apples = await withServers(project, initialIds, async (terminals) => {
    await terminals.stop('server.mjs', 'n1');
    terminals.start('server.mjs', 'n1');
    runShell(connect + codeBlocks(page, 'Restart', 'sh')[1], project);

    writeFileSync(members, originalMembers.replace(/^\];/m, `${line}];`));
    terminals.start('server.mjs', 'n4');
    expectIn(runShell(connect + add, project).stdout, 'Voters: n1, n2, n3, n4');
    expectIn(runShell(connect + remove, project).stdout, 'Voters: n2, n3, n4');
    await terminals.ended('server.mjs', 'n1');

    await terminals.stop('server.mjs', 'n2');
    rmSync(join(project, 'data', 'n2'), { recursive: true });
    terminals.start('server.mjs', 'n2');
    await fetchWithRetry(`${http('n2')}/ready`);
    runShell(connect + backup, project);
    return Number(await fetchWithRetry(`${http('n2')}/apples`));
  });
  writeFileSync(members, originalMembers);

  runShell(restore, project);
  await withServers(project, initialIds, async () =>
    expectIn(await fetchWithRetry(`${http('n1')}/apples?by=2`, 'POST'), `${apples + 2}`),
  );

  const { stdout } = runShell(recover, project, NOT_CONFIRMED);
  const [confirmation] = /--confirm \S+/.exec(stdout) ?? [];
  const [, ...again] = recover.trimEnd().split('\n');
  runShell(`${again.join('\n')} ${confirmation}`, project);
  await withServers(project, initialIds, async () =>
    expectIn(await fetchWithRetry(`${http('n3')}/apples`), `${apples + 2}`),
  );
}

const initialIds = ['n1', 'n2', 'n3'];
/** The exit code of `kontiki recover` without `--confirm`, when it only prints what it would do. */
const NOT_CONFIRMED = 4;
/** The exit code of `kontiki status` if no member answers it. */
const UNAVAILABLE = 3;

const http = (id) => `http://127.0.0.1:800${id.slice(1)}`;

/**
 * Starts the servers `ids`, calls `act` once all are ready, and then stops every server that is still
 * running.
 */
async function withServers(project, ids, act) {
  const terminals = new Terminals(project);
  try {
    for (const id of ids) terminals.start('server.mjs', id);
    for (const id of ids) await fetchWithRetry(`${http(id)}/ready`);
    const result = await act(terminals);
    await terminals.stopAll();
    return result;
  } finally {
    terminals.killAll();
  }
}
