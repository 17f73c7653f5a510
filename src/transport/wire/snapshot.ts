import type { Term } from '../../raft/log/entry.ts';
import { MalformedEntry, parseConfigurationValue, plainConfiguration } from '../../raft/log/entry-codec.ts';
import type { Configuration } from '../../raft/membership/configuration.ts';
import type { InstallSnapshot } from '../../raft/message.ts';
import { MalformedFrame } from '../errors.ts';
import type { HeaderReader } from './header-reader.ts';
import type { HeaderWriter } from './header-writer.ts';

/**
 * Encodes one chunk of a snapshot. The header is followed by the snapshot's configuration as JSON, whose
 * length is in the header, and then by the chunk's data, which fills the rest of the message.
 */

/**
 * Writes the header fields of an InstallSnapshot message. The caller has already written the message kind and
 * the term.
 *
 * @returns the payloads that follow the header: the snapshot's encoded cluster configuration, and the chunk's
 *   data.
 * @throws MalformedFrame if the configuration is invalid.
 */
export function writeSnapshotChunk(message: InstallSnapshot, writer: HeaderWriter): Uint8Array[] {
  const { snapshot, offset, data } = message;
  const configuration = encoder.encode(JSON.stringify(plainConfiguration(snapshot.configuration)));
  parseConfiguration(configuration);
  writer
    .integer('snapshot index', snapshot.index, 1)
    .integer('snapshot term', snapshot.term, 1)
    .integer('snapshot size', snapshot.size)
    .digest('snapshot digest', snapshot.digest)
    .integer('offset', offset)
    .integer('configuration bytes', configuration.length);
  return [configuration, data];
}

/**
 * Reads the header fields that follow the term, then the configuration and the data. The data is a view of
 * `bytes`.
 *
 * @throws MalformedFrame
 */
export function readSnapshotChunk(term: Term, reader: HeaderReader, bytes: Uint8Array): InstallSnapshot {
  const index = reader.integer('snapshot index', 1);
  const snapshotTerm = reader.integer('snapshot term', 1);
  const size = reader.integer('snapshot size');
  const digest = reader.digest('snapshot digest');
  const offset = reader.integer('offset');
  const configurationBytes = reader.integer('configuration bytes');
  const availableBytes = bytes.length - reader.position;
  if (configurationBytes > availableBytes) {
    throw new MalformedFrame(
      `the configuration claims ${configurationBytes} bytes, but only ${availableBytes} follow the header`,
    );
  }
  const dataAt = reader.position + configurationBytes;
  const configuration = parseConfiguration(bytes.subarray(reader.position, dataAt));
  return {
    kind: 'InstallSnapshot',
    term,
    snapshot: { index, term: snapshotTerm, configuration, size, digest },
    offset,
    data: bytes.subarray(dataAt),
  };
}

/**
 * Checks that the fields of a snapshot chunk are consistent with each other, using only rules that hold for
 * every correct sender.
 */
export function checkChunk({ term, snapshot, offset, data }: InstallSnapshot): void {
  if (snapshot.term > term) {
    throw new MalformedFrame(`a snapshot of term ${snapshot.term} is in a message of the lower term ${term}`);
  }
  if (!(offset + data.length <= snapshot.size)) {
    throw new MalformedFrame(
      `bytes ${offset} to ${offset + data.length} are outside a snapshot of ${snapshot.size} bytes`,
    );
  }
}

function parseConfiguration(bytes: Uint8Array): Configuration {
  try {
    return parseConfigurationValue(JSON.parse(decoder.decode(bytes)), 'configuration');
  } catch (cause) {
    // The snapshot's configuration came from the network, so any error from decoding or parsing it means a
    // malformed frame, not a local bug.
    const reason = cause instanceof MalformedEntry ? cause.reason : 'not valid UTF-8 JSON';
    throw new MalformedFrame(`invalid snapshot configuration: ${reason}`, { cause });
  }
}

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true });
