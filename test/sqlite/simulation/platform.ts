// Lets a real SQLite run in a simulated process. Its files are real, but each operation on them is carried out at once
// and completes after a virtual delay. So the order of events depends only on the seed, and a kill can fall between any two.
import { EventEmitter } from 'node:events';
import * as fs from 'node:fs';
import { connectSqlite, type RawConnection } from '../../../bench/support/sqlite-driver.ts';
import type { SimulatedProcess } from '../../../lab/world/simulated/engine/process.ts';
import type { Disk, DiskFile } from '../../../src/platform/disk.ts';
import type { ChildProcess } from '../../../src/platform/node-processes.ts';
import { connectionOf } from '../../../src/sqlite/connection.ts';
import type { WireStatement } from '../../../src/sqlite/database/protocol.ts';
import { failureOf, runStatements } from '../../../src/sqlite/database/run-statements.ts';
import { queryRunner } from '../../../src/sqlite/rules/sql-runner.ts';

/** Returns the platform of a `Database`, and `release`, which closes what a killed process has left open. */
export function sqlPlatform(process: SimulatedProcess) {
  const random = process.simulation.random.stream(`sqlite of ${process.name}`);
  const closers = new Set<() => void>();
  const held = (close: () => void): (() => void) => {
    closers.add(close);
    return () => void (closers.delete(close) && close());
  };
  const delayed = (callback: () => void): void =>
    void process.schedule(random.integer(50, random.chance(20) ? 50_000 : 500), 'sqlite', 'input', callback);
  const later = async <T>(operation: () => T): Promise<T> => {
    const result = operation();
    await new Promise<void>(delayed);
    return result;
  };
  const nothing = () => later(() => {});

  const connect = (path: string): RawConnection => {
    const connection = connectSqlite(path);
    return Object.defineProperty(connection, 'close', { value: held(connection.close.bind(connection)) });
  };

  const fileOf = (fd: number, close = held(() => fs.closeSync(fd))): Partial<DiskFile> => ({
    read: (offset, length, bytes = Buffer.alloc(length)) =>
      later(() => bytes.subarray(0, fs.readSync(fd, bytes, 0, length, offset))),
    append: (data) => later(() => void fs.writeSync(fd, data)),
    sync: nothing,
    close: () => later(close),
  });
  const disk: Partial<Disk> = {
    open: (path, { create } = {}) =>
      later(() => fileOf(fs.openSync(path, create ? 'wx+' : 'r+')) as DiskFile),
    list: (directory) => later(() => fs.readdirSync(directory).sort()),
    makeDirectory: (directory) => later(() => void fs.mkdirSync(directory, { recursive: true })),
    rename: (from, to) => later(() => fs.renameSync(from, to)),
    remove: (path) => later(() => fs.unlinkSync(path)),
    syncDirectory: nothing,
    lock: () => later(() => ({ release: nothing })),
  };

  /** A query process. Like a real one, it can see the commands that were applied after the query was sent. */
  const fork = (_module: string, [, path = '']: readonly string[]): ChildProcess => {
    const [child, connection] = [new EventEmitter(), connect(path)];
    let isKilled = false;
    const answer = (statements: readonly WireStatement[]): unknown => {
      const runner = queryRunner(connection, () => {});
      connection.exec('BEGIN');
      try {
        return runStatements(
          connectionOf(() => runner),
          statements,
        );
      } catch (error) {
        return failureOf(error);
      } finally {
        connection.exec('ROLLBACK');
      }
    };
    delayed(() => child.emit('message', 'ready'));
    return Object.assign(child, {
      send: (statements: WireStatement[]) =>
        delayed(() => isKilled || child.emit('message', answer(statements))),
      kill() {
        isKilled = true;
        connection.close();
        delayed(() => child.emit('exit', null, 'SIGKILL'));
      },
    }) as unknown as ChildProcess;
  };

  const release = (): void => {
    for (const close of [...closers].reverse()) close();
    closers.clear();
  };
  return { disk: disk as Disk, connect, fork, release };
}
