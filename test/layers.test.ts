import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, sep } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from './support/folders.ts';

const refused = [
  ['src/raft/a.ts', "import '../platform/clock.ts';"],
  ['src/raft/log/a.ts', "import 'node:util';"],
  ['src/raft-api/a.ts', "import 'node:util';"],
  ['src/storage/a.ts', "import './../transport/contract.ts';"],
  ['src/storage/disk/log/a.ts', "export * from '../../../node/options.ts';"],
  ['src/storage/disk/a.ts', "import 'node:fs';"],
  ['src/client/a.ts', "import type {} from '../node/options.ts';"],
  ['src/node/a.ts', "await import('../host/raft-host.ts');"],
  ['src/node/b.ts', "import '../../lab/index.ts';"],
  ['src/node/c.ts', "import 'zod';"],
  ['src/node/base/a.ts', "import type {} from '../apply/applier.ts';"],
  ['src/node/proposals/forwarding/a.ts', "import '../../runtime/replica.ts';"],
  ['src/node/status/a.ts', "import '../options.ts';"],
  ['src/node/unlisted/a.ts', "import '../base/boot.ts';"],
  ['src/node/runtime/sql.ts', "import type {} from '../../sqlite/replica/writer-hooks.ts';"],
  ['src/sqlite/database/service.ts', "import type {} from '../../node/negotiation/negotiation.ts';"],
  ['src/definition/tables/a.ts', "import '../../node/proposals/proposal-queue.ts';"],
  ['src/definition/replica/queues/node.ts', "import '../../../node/proposals/proposal-queue.ts';"],
  ['src/definition/base/a.ts', "import type {} from '../declaration/plan.ts';"],
  ['src/definition/declaration/a.ts', "import type {} from '../tables/store.ts';"],
  ['src/definition/protocol/a.ts', "import '../define.ts';"],
  ['src/definition/unlisted/a.ts', "import '../base/data.ts';"],
  ['src/definition/caller/worker/a.ts', "import '../../replica/queues/turns.ts';"],
  ['src/definition/replica/a.ts', "import '../caller/calls.ts';"],
  ['src/definition/replica/plugin/watches/a.ts', "import '../../../caller/calls.ts';"],
  ['src/definition/replica/plugin/watches/b.ts', "import '../../machine.ts';"],
  ['src/definition/replica/queues/a.ts', "import '../writes/draft.ts';"],
  ['src/node/runtime/defined.ts', "import type {} from '../../definition/internals.ts';"],
  ['src/sqlite/base/a.ts', "import '../rules/sql-text.ts';"],
  ['src/sqlite/replica/a.ts', "import '../base/driver.ts';"],
  ['src/sqlite/rules/a.ts', "import type {} from '../state/open-state.ts';"],
  ['src/sqlite/rules/c.ts', "export type A = import('../state/open-state.ts').OpenState;"],
  ['src/node/runtime/type.ts', "export type A = typeof import('../../sqlite/index.ts');"],
  ['src/sqlite/files/a.ts', "await import('../index.ts');"],
  ['src/sqlite/migrations/a.ts', "import '../adapter/state-machine.ts';"],
  ['src/sqlite/migrations/steps/a.ts', "import '../migrator.ts';"],
  ['src/sqlite/adapter/a.ts', "export * from '../database/protocol/protocol.ts';"],
  ['src/sqlite/database/space/a.ts', "import '../writer/writer.ts';"],
  ['src/sqlite/database/space/b.ts', "import '../../database/writer/writer.ts';"],
  ['src/sqlite/database/queries/a.ts', "import type {} from '../replica-state.ts';"],
  ['src/sqlite/unlisted/a.ts', "import '../rules/sql-text.ts';"],
  ['src/sqlite/legacy/migrations/a.ts', "import '../../migrations/survey.ts';"],
  ['src/sqlite/legacy/rules/a.ts', "import '../rules/first-rules.ts';"],
  ['src/sqlite/state/a.ts', "import '../legacy/rules/first-rules.ts';"],
  ['src/sqlite/migrations/positional-survey.ts', "import '../legacy/rules/first-rules.ts';"],
  ['src/sqlite/database/writer/a.ts', "import '../../legacy/commands/command-formats.ts';"],
  ['src/sqlite/index.ts', "export * from './legacy/rules/first-rules.ts';"],
  ['src/service/a.ts', "import '../sqlite/legacy/rules/first-rules.ts';"],
  ['src/index.ts', "export * from './adapters/prom-client.ts';"],
  ['src/browser/a.ts', "import 'node:events';"],
  ['src/browser/b.ts', "import type {} from '../definition/define.ts';"],
  ['src/service/b.ts', "import '../web/index.ts';"],
  ['src/unlisted/a.ts', "import '../raft/raft.ts';"],
  ['lab/worlds/faults/a.ts', "import '../world/cluster.ts';"],
  ['lab/worlds/world/simulated/a.ts', "import '../../../reports/report/terminal.ts';"],
  ['lab/worlds/world/simulated/network/tcp/a.ts', "import '../../../../../scenarios/features/list.ts';"],
  ['lab/scenarios/features/calls/a.ts', "import '../../parser/parse.ts';"],
  ['lab/model/scenario/b.ts', "import '../../worlds/faults/fault.ts';"],
  ['lab/scenarios/parser/a.ts', "import '../features/calls/settings.ts';"],
  ['lab/reports/report/a.ts', "import '../../index.ts';"],
  ['lab/worlds/world/b.ts', "import '../../../cli/exit-code.ts';"],
  ['lab/a.ts', "import '../cli/exit-code.ts';"],
  ['src/tooling/a.ts', "import '../../cli/exit-code.ts';"],
  ['cli/a.ts', "import type {} from '../lab/index.ts';"],
  ['cli/b.ts', "import './lab/scenarios/run.ts';"],
  ['cli/operate/cluster/a.ts', "await import('../../../lab/support/short-runs.ts');"],
  ['cli/operate/cluster/b.ts', "import '../../lab/scenarios/run.ts';"],
  ['cli/operate/cluster/c.ts', "import 'kontiki/lab';"],
] as const;

const allowed = [
  ['src/raft/log/b.ts', "import '../election/roles.ts';"],
  ['src/node/membership/a.ts', "import '../../storage/contract.ts';"],
  ['src/node/versions/b.ts', "import '../negotiation/negotiation.ts';"],
  ['src/node/runtime/a.ts', "import '../apply/applier.ts';"],
  ['src/sqlite/replica/service.ts', "import type {} from '../../node/negotiation/negotiation.ts';"],
  ['src/sqlite/database/plugin.ts', "import '../../node/runtime/plugin.ts';"],
  ['src/sqlite/rules/b.ts', "import '../../common/errors.ts';"],
  ['src/sqlite/migrations/b.ts', "import './steps/steps.ts';"],
  ['src/sqlite/database/writer/b.ts', "import '../space/own-space.ts';"],
  ['src/sqlite/database/writer/c.ts', "import '../../migrations/steps/steps.ts';"],
  ['src/sqlite/database/writer/d.ts', "import '../../../node/base/migrations.ts';"],
  ['src/sqlite/legacy/rules/b.ts', "import '../../rules/sql-text.ts';"],
  ['src/sqlite/state/open-state.ts', "import '../legacy/rules/first-rules.ts';"],
  ['src/definition/caller/worker/b.ts', "import '../../protocol/queues.ts';"],
  ['src/definition/replica/b.ts', "import './plugin/plugin.ts';"],
  ['src/definition/replica/plugin/leader/a.ts', "import '../../writes/evaluation.ts';"],
  ['src/definition/replica/plugin/leader/b.ts', "import '../../../../node/proposals/proposal-queue.ts';"],
  ['src/host/a.ts', "import '../node/raft-node.ts';"],
  ['src/web/a.ts', "import '../service/service.ts';"],
  ['src/platform/a.ts', "import 'node:fs';"],
  ['lab/worlds/world/a.ts', "import '../faults/fault.ts';"],
  ['lab/worlds/checkers/raft/a.ts', "import '../../../../src/raft/raft.ts';"],
  ['lab/worlds/world/c.ts', "import '../../model/scenario/scenario.ts';"],
  ['lab/scenarios/parser/b.ts', "import '../features/list.ts';"],
  ['lab/model/scenario/a.ts', "import 'zod';"],
  ['cli/program.ts', "import './lab/scenarios/commands.ts';"],
  ['cli/lab/scenarios/a.ts', "import '../../../lab/index.ts';"],
  ['cli/operate/cluster/d.ts', "import '../../../src/tooling/quantities.ts';"],
] as const;

it('the linter refuses exactly the imports that break the layer rules', () => {
  // The rules see absolute paths, so a checkout below a folder named src must not confuse them.
  const scratch = temporaryFolder();
  const root = join(scratch, 'src', 'kontiki');
  for (const [file, code] of [...refused, ...allowed]) {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), code);
  }
  for (const name of ['.biome', 'biome.json']) {
    cpSync(new URL(`../${name}`, import.meta.url), join(root, name), { recursive: true });
  }
  const biome = createRequire(import.meta.url).resolve('@biomejs/biome/bin/biome');
  const args = [biome, 'lint', '--vcs-enabled=false', '--reporter=github', 'src', 'lab', 'cli'];
  const { stdout } = spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8' });
  const reported = [
    ...stdout.replaceAll(sep, '/').matchAll(/file=.*?\/src\/kontiki\/([^,]+),.*breaks the layer rules/g),
  ].map(([, file]) => file);
  expect(reported.sort()).toEqual(refused.map(([file]) => file).sort());
});
