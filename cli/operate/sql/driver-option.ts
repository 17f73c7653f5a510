import { loadDriver } from '../../../src/sqlite/database/driver-module.ts';
import { messageOf } from '../../environment.ts';

export function driverProblems(driver: string): string[] {
  try {
    loadDriver(driver);
    return [];
  } catch (error) {
    return [messageOf(error)];
  }
}
