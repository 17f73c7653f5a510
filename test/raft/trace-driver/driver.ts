import type { ParsedCommand } from './arguments.ts';
import { parseCommand, parseInteger, parseOptions } from './arguments.ts';
import { TraceCluster } from './cluster.ts';
import type { Command, TraceContext } from './commands.ts';
import { commands } from './commands.ts';
import { TracePrinter } from './printer.ts';

interface Setup {
  readonly words: ParsedCommand;
  readonly logs: ParsedCommand[];
}

/**
 * Executes the commands of one trace on a cluster of Raft cores, and returns their output. The commands are
 * listed in traces/README.md.
 */
export class TraceDriver {
  #setup: Setup | null = null;
  #running: TraceContext | null = null;

  /** Executes one command, and returns the lines that describe what changed. */
  execute(command: string): string[] {
    const words = parseCommand(command);
    if (words.verb === 'cluster') {
      this.#setup = { words, logs: [] };
      this.#running = null;
      return [];
    }
    if (words.verb === 'log') {
      if (this.#setup === null || this.#running !== null)
        throw new Error('log must come directly after cluster');
      this.#setup.logs.push(words);
      return [];
    }
    const context = this.#ensureStarted();
    const lastArgument = words.plain.at(-1);
    const verbosity = lastArgument === 'verbose' || lastArgument === 'brief' ? lastArgument : null;
    const plain = verbosity === null ? words.plain : words.plain.slice(0, -1);
    const definition = commandOf({ ...words, plain });
    context.printer.begin(verbosity ?? definition.verbosity);
    definition.run(context, { ...words, plain });
    return context.printer.end();
  }

  #ensureStarted(): TraceContext {
    if (this.#running !== null) return this.#running;
    if (this.#setup === null) throw new Error('no cluster has been defined yet');
    const { words, logs } = this.#setup;
    const { newcomers = [], priority = [], ...options } = Object.fromEntries(words.named);
    const cluster = new TraceCluster(
      words.plain,
      newcomers,
      parseOptions(new Map(Object.entries(options))),
      logs.map(({ plain: [id = '', ...terms], named }) => ({
        id,
        terms: terms.map(parseInteger),
        term: named.has('term') ? parseInteger(named.get('term')?.[0]) : null,
      })),
      new Map(priority.map((pair) => parsePriority(pair))),
    );
    const printer = new TracePrinter(cluster.replicas);
    cluster.onSend = (_replica, envelope) => printer.onSend(envelope);
    cluster.onStep = (replica) => printer.onStep(replica);
    cluster.onGranted = (replica, read) => printer.onGranted(replica, read);
    cluster.onMessageFate = (line) => printer.printVerbose(line);
    this.#running = { cluster, printer };
    return this.#running;
  }
}

/** Parses an election priority written as `S1:50`. */
function parsePriority(pair: string): [string, number] {
  const [id = '', priority] = pair.split(':');
  return [id, parseInteger(priority)];
}

function commandOf({ verb, plain, named }: ParsedCommand): Command {
  const command = Object.hasOwn(commands, verb) ? commands[verb] : undefined;
  if (command === undefined) throw new Error('unknown command');
  const [min, max] = command.arity;
  if (plain.length < min || plain.length > max)
    throw new Error(`wrong number of arguments for ${verb}: ${plain.length}`);
  const unknown = [...named.keys()].find((name) => !command.named?.includes(name));
  if (unknown !== undefined) throw new Error(`${verb} has no argument ${unknown}`);
  return command;
}
