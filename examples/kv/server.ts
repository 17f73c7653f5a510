#!/usr/bin/env node
// Runs one replica of the key-value server, with Raft over TCP, its log on disk, and an HTTP API.
import { once } from 'node:events';
import { Command as CommandLine, InvalidArgumentError, Option } from 'commander';
import { RaftNode, snapshotPolicy } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { pino } from 'pino';
import { kvServer } from './http.ts';
import { HttpAddresses, type KvNode, publishHttpAddresses } from './http-addresses.ts';
import { type KvMember, type KvSeed, parseAddress, parseMembers, parseSeeds } from './member-list.ts';
import { exitOnSignalsDuringStartup, handleShutdown } from './shutdown.ts';
import { Store } from './store.ts';

interface Options {
  readonly id: string;
  readonly members?: readonly KvMember[];
  readonly join?: readonly KvSeed[];
  readonly raft?: string;
  readonly http?: string;
  readonly listen?: string;
  readonly dir: string;
  readonly backend: 'files' | 'level';
  readonly snapshotEntries: number;
  readonly electionTimeout: number;
  readonly clockDrift?: number;
  readonly logLevel: string;
}

const program = new CommandLine('kv-server')
  .description('Run one replica of a replicated key-value server.')
  .addHelpText(
    'after',
    '\nBeyond the loopback, all replicas need the same KONTIKI_SECRET, from `kontiki secret`.',
  )
  .requiredOption('--id <id>', "this replica's id in the cluster")
  .option(
    '--members <list>',
    'initial members of a new cluster, including this one: id=raftHost:port/httpHost:port,...',
    parseMembers,
  )
  .option(
    '--join <seeds>',
    'join an existing cluster through one or more of its members: id=raftHost:port[/httpHost:port],...',
    parseSeeds,
  )
  .option(
    '--raft <host:port>',
    "address of this replica's Raft transport (required with --join)",
    parseAddress,
  )
  .option('--http <host:port>', "address of this replica's HTTP server (required with --join)", parseAddress)
  .option(
    '--listen <host:port>',
    'address that the Raft transport listens on, if other replicas reach it at a different one, such as a proxy',
    parseAddress,
  )
  .requiredOption('--dir <directory>', "directory for this replica's log and snapshots")
  .addOption(
    new Option('--backend <name>', 'storage backend for the log')
      .choices(['files', 'level'])
      .default('files'),
  )
  .option('--snapshot-entries <n>', 'take a snapshot every n entries', parseCount, 10_000)
  .option(
    '--election-timeout <ms>',
    'wait at least this long for a leader before an election',
    parseCount,
    500,
  )
  .option(
    '--clock-drift <ratio>',
    'enable lease reads, assuming that member clocks drift apart by at most this ratio, such as 0.1',
    parseRatio,
  )
  .option('--log-level <level>', 'pino log level: trace, debug, info, warn, error, silent', 'info')
  .action((options: Options) => serve(options));

async function serve(options: Options): Promise<void> {
  exitOnSignalsDuringStartup();
  const self = resolveSelf(options);
  const logger = pino({ level: options.logLevel });
  const store = new Store();
  const node: KvNode = await RaftNode.open({
    id: self.id,
    storage: fileStorage({ directory: options.dir, backend: options.backend }),
    transport: tcpTransport({ listen: options.listen ?? self.raft, secret: process.env.KONTIKI_SECRET }),
    address: self.raft,
    stateMachine: store,
    snapshots: snapshotPolicy({
      entries: options.snapshotEntries,
      keepEntries: Math.min(1_000, options.snapshotEntries),
    }),
    metadata: { http: self.http },
    raft: {
      electionTimeoutMinMs: options.electionTimeout,
      electionTimeoutMaxMs: 2 * options.electionTimeout,
      ...(options.clockDrift !== undefined && { clockDriftMaxRatio: options.clockDrift }),
    },
    ...(options.clockDrift !== undefined && { readConsistency: 'lease' }),
    ...(options.members && { bootstrap: { members: options.members.map(addressOf) } }),
    ...(options.join && { join: { seeds: options.join.map(addressOf) } }),
    logger,
  });
  const addresses = new HttpAddresses(node, [...(options.members ?? []), ...(options.join ?? [])]);
  publishHttpAddresses(node, addresses, logger);
  const server = kvServer(node, store, addresses);
  handleShutdown(node, server, logger);

  const colon = self.http.lastIndexOf(':');
  // An IPv6 host has brackets in an address, which `listen` does not accept.
  const host = self.http.slice(0, colon).replace(/^\[(.*)\]$/, '$1');
  server.listen(Number(self.http.slice(colon + 1)), host);
  try {
    await once(server, 'listening');
  } catch (error) {
    await node.close();
    throw error;
  }
  logger.info({ http: self.http, raft: self.raft, dir: options.dir }, `kv replica ${self.id} is up`);
}

/**
 * Returns this replica's id and addresses, from `--members` for a new cluster or from `--raft` and `--http`
 * when joining.
 */
function resolveSelf({ id, members, join, raft, http }: Options): KvMember {
  if ((members === undefined) === (join === undefined)) {
    throw new Error('expected either --members (a new cluster) or --join (an existing one)');
  }
  if (members === undefined) {
    if (raft === undefined || http === undefined) throw new Error('--join also requires --raft and --http');
    return { id, raft, http };
  }
  const self = members.find((member) => member.id === id);
  if (self === undefined) {
    throw new Error(`--id ${id} is not one of the members ${members.map((member) => member.id).join(', ')}`);
  }
  return self;
}

function addressOf({ id, raft }: KvSeed): { id: string; address: string } {
  return { id, address: raft };
}

function parseCount(text: string): number {
  const count = Number(text);
  if (!Number.isSafeInteger(count) || count < 1) {
    throw new InvalidArgumentError(`expected a positive integer, found ${JSON.stringify(text)}`);
  }
  return count;
}

function parseRatio(text: string): number {
  const ratio = Number(text);
  if (text.trim() === '' || !(ratio >= 0 && ratio < 1)) {
    throw new InvalidArgumentError(
      `expected a ratio of at least 0 and less than 1, found ${JSON.stringify(text)}`,
    );
  }
  return ratio;
}

await program.parseAsync().catch((error: unknown) => {
  console.error(`kv-server: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
});
