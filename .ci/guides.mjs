// Runs the commands in the guides exactly as they are written.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ask, blocks, expectIn, save, sectionOf, Terminals, type } from './newcomer.mjs';

/**
 * Follows docs/state-machines.md, which adds a custom state machine to the project that `kontiki init`
 * creates.
 */
export async function tryStateMachines(docs, first) {
  const page = join(docs, 'state-machines.md');
  const [init, test, sell] = blocks(page, 'Write yours', 'sh');
  type(init, first);
  const project = join(first, 'theatre');
  save(page, 'Write yours', project);
  type(test, project);
  const server = join(project, 'server.mjs');
  let program = readFileSync(server, 'utf8');
  for (const [, old, mine] of sectionOf(page, 'Write yours').matchAll(/^\| `(.*)` \| `(.*)` \|$/gm)) {
    expectIn(program, old);
    program = program.replace(old, mine);
  }
  writeFileSync(server, program);
  await running(project, three, async () => {
    expectIn(type(sell, project).stdout, 'a1 is yours, Ada\na1 is sold\nAda');
  });
}

/** Performs every task in docs/operations.md, on a cluster that already holds data. */
export async function tryOperations(docs, project) {
  const page = join(docs, 'operations.md');
  const [line] = blocks(page, 'Add, replace and remove servers', 'text');
  const [add, remove] = blocks(page, 'Add, replace and remove servers', 'sh');
  const [backup, restore] = blocks(page, 'Back up and restore', 'sh');
  const [recover] = blocks(page, 'When the majority is lost', 'sh');
  const members = join(project, 'members.mjs');
  const atFirst = readFileSync(members, 'utf8');
  const held = await running(project, three, async (terminals) => {
    await terminals.stop('server.mjs', 'n1');
    terminals.start('server.mjs', 'n1');
    type(blocks(page, 'Restart and upgrade', 'sh')[0], project);

    writeFileSync(members, atFirst.replace(/^\];/m, `${line}];`));
    terminals.start('server.mjs', 'n4');
    expectIn(type(add, project).stdout, 'members: n1, n2, n3, n4');
    expectIn(type(remove, project).stdout, 'members: n2, n3, n4');
    await terminals.ended('server.mjs', 'n1');

    await terminals.stop('server.mjs', 'n2');
    rmSync(join(project, 'data', 'n2'), { recursive: true });
    terminals.start('server.mjs', 'n2');
    await ask(`${http('n2')}/ready`);
    type(backup, project);
    return Number(await ask(`${http('n2')}/apples`));
  });
  writeFileSync(members, atFirst);

  type(restore, project);
  await running(project, three, async () =>
    expectIn(await ask(`${http('n1')}/apples?by=2`, 'POST'), `${held + 2}`),
  );

  const { stdout } = type(recover, project, NOT_CONFIRMED);
  const [confirmation] = /--confirm \S+/.exec(stdout) ?? [];
  const [, ...again] = recover.trimEnd().split('\n');
  type(`${again.join('\n')} ${confirmation}`, project);
  await running(project, three, async () => expectIn(await ask(`${http('n3')}/apples`), `${held + 2}`));
}

const three = ['n1', 'n2', 'n3'];
/** The exit code of `kontiki recover` without `--confirm`, when it only prints what it would do. */
const NOT_CONFIRMED = 4;

const http = (id) => `http://127.0.0.1:800${id.slice(1)}`;

/**
 * Starts the servers `ids`, calls `act` once all are ready, and then stops every server that is still
 * running.
 */
async function running(project, ids, act) {
  const terminals = new Terminals(project);
  try {
    for (const id of ids) terminals.start('server.mjs', id);
    for (const id of ids) await ask(`${http(id)}/ready`);
    const result = await act(terminals);
    await terminals.stopAll();
    return result;
  } finally {
    terminals.killAll();
  }
}
