/** The entry point of an actor thread, which installs the fast resolver for our own modules first. */
import { findOwnModules } from '../own-modules.ts';

findOwnModules();
await import('./lodging.ts');
