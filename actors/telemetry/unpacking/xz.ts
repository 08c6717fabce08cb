/**
 * Decompresses xz files, any number of them at a time. This drives the library's WebAssembly decoder directly. Its stream class
 * discards the last output before an error, and lets only one file be open, while Zeek's logs are read side by side.
 */
import xz from 'xz-decompress';
import { cursorOf } from './cursor.ts';
import type { Chunks } from './through.ts';

type Decoder = {
  readonly memory: { readonly buffer: ArrayBuffer };
  create_context(): number;
  /** A length of 0 says that the input has ended. */
  supply_input(context: number, length: number): void;
  get_next_output(context: number): number;
};

/** The members of the library's class that its types leave out. */
const statics = xz.XzReadableStream as typeof xz.XzReadableStream & {
  _getModuleInstance(): Promise<void>;
  readonly _moduleInstance: { readonly exports: Decoder };
};

/** The 32-bit words of the decoder's context. */
const WORD = { bufferBytes: 0, input: 1, inputAt: 2, inputBytes: 3, output: 4, outputBytes: 5 };
const [OK, STREAM_END] = [0, 1];

/** Throws the decoder's error after yielding everything that came before it. */
export async function* unpackXz(chunks: Chunks): AsyncGenerator<Uint8Array, void, void> {
  // Each file gets a new memory, which is collected even if the file is left in its middle.
  await statics._getModuleInstance();
  const decoder = statics._moduleInstance.exports;
  const context = decoder.create_context();
  // A view becomes invalid when the memory grows.
  const words = (): Uint32Array => new Uint32Array(decoder.memory.buffer, context);
  const bytes = (from: number): Uint8Array => new Uint8Array(decoder.memory.buffer, words()[from]);
  const cursor = cursorOf(chunks);
  for (;;) {
    if (words()[WORD.inputAt] === words()[WORD.inputBytes]) {
      const input = await cursor.some(words()[WORD.bufferBytes]!);
      bytes(WORD.input).set(input);
      decoder.supply_input(context, input.length);
    }
    const result = decoder.get_next_output(context);
    const output = bytes(WORD.output).slice(0, words()[WORD.outputBytes]);
    words()[WORD.outputBytes] = 0;
    if (output.length > 0) yield output;
    if (result === STREAM_END) return;
    if (result !== OK) throw new Error(`xz failed with error code ${result}`);
  }
}
