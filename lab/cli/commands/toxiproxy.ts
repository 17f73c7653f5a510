import type { Cli } from '../cli.ts';
import type { ToxiproxyArguments } from '../tools/toxiproxy.ts';

export function registerToxiproxy(cli: Cli): void {
  cli
    .command('toxiproxy')
    .description("Serve Toxiproxy's HTTP API, to inject network faults in any program's tests.")
    .option('--host <name>', 'host on which the API listens', 'localhost')
    .option('--port <n>', 'port on which the API listens; 0 picks a free port', '8474')
    .option('--config <file>', 'file with the initial proxies: a JSON list, as for `POST /populate`')
    .option('--seed <n>', 'seed for the random behaviour of toxics')
    .addHelpText('after', '\nExit codes:\n  2    invalid input\n  130  stopped with Ctrl-C')
    .action(async (options: ToxiproxyArguments) => {
      const { toxiproxyCommand } = await import('../tools/toxiproxy.ts');
      cli.exitWith(await toxiproxyCommand(options, cli.env));
    });
}
