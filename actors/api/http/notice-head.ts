/** The beginning of each small page that the API writes itself. Its empty icon keeps the browser from asking for one. */
export const NOTICE_HEAD: string = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<link rel="icon" href="data:,">
<title>CyberMesh</title>`;
