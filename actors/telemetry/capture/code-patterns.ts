/**
 * Patterns of injected code, which may appear in a URL, a form, an object or a header. The texts are decoded and in lower case. A
 * Java stack trace differs from such code by the files and line numbers behind its methods.
 */
import type { Pattern } from './exploit-patterns.ts';

/** Languages of servers, and the engines of their pages. */
export const CODE_PATTERNS: readonly Pattern[] = [
  [
    'programs',
    /getruntime\(\)\.exec\(|java\.lang\.(?:runtime\b(?!\.\w+\(runtime)|processbuilder\b(?!\.\w+\(process))|scriptenginemanager\b|javax\.naming\.initialcontext|_memberaccess|@org\.apache\.struts|xwork\.methodaccessor|ognl\.ognlcontext|\bfreemarker\.template\.utility/,
  ],
  [
    'programs',
    /require\(\\{0,3}["']child_process|_\$\$nd_func\$\$_|constructor\.constructor\(|\.__proto__\.|res\.end\(require\(|process\.mainmodule/,
  ],
  [
    'programs',
    /__(?:globals|subclasses|builtins|import)__|\|attr\(["']_|\bos\.(?:popen|system)\(|registerundefinedfiltercallback|\|(?:filter|map)\(["'](?:system|exec|passthru)/,
  ],
  // Whoever wants to know whether a template is run has it do a sum.
  ['programs', /(?:[$#*@]?\{\{?|<%=?) {0,2}["']?\d{1,9}["']? ?\* ?["']?\d{1,9}["']? {0,2}[}%]/],
  ['programs', /\{\{ {0,2}(?:config|self|settings|request)(?:\.items|\.__|\.application| ?\}\})/],
  // Objects that start something once they are unpacked (.NET, Java).
  [
    'programs',
    /objectdataprovider|jdbcrowsetimpl|templatesimpl|badattributevalueexpexception|"@type" ?: ?"(?:com\.sun|java\.lang\.(?:class|autocloseable)|org\.apache)/,
  ],
  // What a server puts into its pages itself: the output of a command, and parts of other sites.
  ['commands', /<!--#(?:exec|include) |<esi:(?:include|inline)\b|\{php\}/],
  // A database that learns a new function, and work that is fetched from elsewhere.
  [
    'programs',
    /\bcreate alias \w{1,40} as\b|"appresource" ?: ?"https?:|hexasciiserializedmap|=aced0005/,
  ],
  // Without blanks, or from one machine to another.
  [
    'commands',
    /\$\{?ifs\b|\/dev\/tcp\/[\w.]|\btelnetd -|\/bin\/(?:ba|da)?sh -[ci] |busybox (?:wget|tftp|chmod|telnetd)/,
  ],
];

/** What tells of something that has happened, and may well have been an attack, is sent on by programs that keep watch. */
const TOLD =
  /"(?:message|msg|logs?|@timestamp|events?|stack\w*|exception|user_?agent|headers|cells|snippet)" ?:/;
const LINES = /\}\r?\n\{/;

/** Whether a document is a log or a file of code: nobody runs what stands there. */
export const isTold = (text: string): boolean => TOLD.test(text) || LINES.test(text);

/** Of an address: pages that only programs of a system have, and letters that fill a buffer. */
export const PATH_PATTERNS: readonly Pattern[] = [
  // A value between backticks, or behind what ends a command.
  [
    'commands',
    /=`\w{1,12}[ /][^`&]{1,120}`|=[^&=]{0,24}(?:\|\||\xa6\xa6) ?(?:id|ls|dir|pwd)(?:[&;#]|$)|=[^&=]{0,24}[;|] ?echo \w/,
  ],
  ['commands', /\.exe\?\/c |root\.exe\b|\/mgmt\/tm\/util\/bash|\/cgi-bin\/;/],
  [
    'programs',
    /^[^?]{0,40}([^/\w.-]|[a-z])\1{199}|[?&]\w{1,20}=([a-z])\2{149}|\/php_value\n|^[^?]{0,200}\/_ignition\/execute/,
  ],
  [
    'programs',
    /jmx-console\/htmladaptor\?.{0,40}action=invokeop|\?unix:a{99}|bootstrapstatusprovider\.|\+cscoe\+\/\w{1,20}(?:\.lua|\/file_list)|\/config\/application\?public=true/,
  ],
];

/**
 * Of an address, too: formats that have a program print its memory, or write to it; names that a server has shortened; and management
 * that loads its settings from elsewhere.
 */
export const MEMORY_PATTERNS: readonly Pattern[] = [
  ['programs', /(?:%n){2}|(?:%[sxp]){4}/],
  ['traversals', /^[^?]{0,200}\*~\d/],
  ['programs', /\/jolokia\/(?:exec|write)\/[^?]{0,200}(?:reloadbyurl|createjndi|\/https?:)/],
];

/** A value that is nothing but a script for whoever looks at it. In posts and pages, more stands around. */
const ALONE =
  /[?&][^=&]{1,64}=["'>/; -]{0,6}(?:<\/\w{1,10}>)?<[a-z]{1,10}\b[^&]{0,160}(?:alert|prompt|confirm|print)[(`]/;
const TAKES = /[?&][^=&]{1,64}=["'>/; -]{0,6}<[a-z]{1,10}\b[^&]{0,160}document\.(?:cookie|domain)/;

/** Of any field, whoever writes what he likes there. */
export const ANYWHERE_PATTERNS: readonly Pattern[] = [
  ['scripts', ALONE],
  [
    'scripts',
    /[?&][^=&]{1,64}=(?:javascript:|[^&<]{0,12}["'] ?on[a-z]{4,12}=["']?|["'][;) /+-]{1,4})(?:alert|prompt|confirm)[(`]/,
  ],
  [
    'queries',
    /[?&][^=&]{1,64}=[\w%]{0,16}['"]\){0,3} (?:union (?:all )?select |(?:or|and) (?:1=1|sleep\())/,
  ],
  [
    'programs',
    /[?&][^=&]{1,64}=(?:require\(["']child_process|\{\{[^&]{0,60}constructor|(?:[$#*@]?\{\{?|<%=?) ?\d{1,9} ?\* ?\d{1,9} ?[}%])/,
  ],
  // A command in the language of a console (Groovy).
  [
    'programs',
    /["'](?:id|whoami|cmd|sh|bash|ls|uname|cat|wget|curl|nc|ping|hostname|powershell|(?:ip|if)config)\b[^"']{0,200}["']\.execute\(\)/,
  ],
  // A program that a database is to write into a site.
  ['programs', /<\?[^&]{1,120}into (?:out|dump)file/],
  ['scripts', TAKES],
  ['scripts', /<script src=["']?(?:https?:)?\/\/\d{1,3}\.\d{1,3}\./],
];
