// Runs the mixed-version tests with the releases that the gate leaves out (see `isMixedInThisRun`).

process.env.KONTIKI_RELEASES = 'in-between';
await import('../promises/0.2.0-release.long.test.ts');
await import('../promises/0.3.0-release.long.test.ts');
