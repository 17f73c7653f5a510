import type { Cli } from '../cli.ts';

export function registerSchema(cli: Cli): void {
  cli
    .command('schema')
    .description('Print the JSON Schema for scenario files.')
    .option('--markdown', 'print a Markdown reference of every setting instead, with examples')
    .action(async (options: { markdown?: true }) => {
      const { schemaCommand } = await import('../scenarios/schema.ts');
      cli.exitWith(schemaCommand(options, cli.env));
    });
}
