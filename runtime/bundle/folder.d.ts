/** Name of a mark in the folder of a bundle, before the id of the process. */
export declare const USED_BY: string;

/** The folder of the bundle of the sources as they are now, made or not. `root` is that of the package, a slash at its end. */
export declare const bundleFolder: (root: string) => string;

/** Name of the list of modules in the folder of a bundle, one a line. */
export declare const MODULES: string;

/** The bundle in that folder has been made, and none of its modules is missing or empty. */
export declare const isWhole: (folder: string) => boolean;

/** That folder where it has been made, for this process to run from. CYBERMESH_BUNDLE=off says that there is none. */
export declare const madeBundle: (root: string) => string | undefined;
