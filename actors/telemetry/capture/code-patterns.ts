/**
 * Patterns of injected code, which may appear in a URL, a form, an object or a header. The texts are decoded and in lower case. A
 * Java stack trace differs from such code by the files and line numbers behind its methods.
 */
import type { Pattern } from './exploit-patterns.ts';

/** Server-side languages and template engines. */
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
  // Attackers probe for template injection with a multiplication.
  ['programs', /(?:[$#*@]?\{\{?|<%=?) {0,2}["']?\d{1,9}["']? ?\* ?["']?\d{1,9}["']? {0,2}[}%]/],
  ['programs', /\{\{ {0,2}(?:config|self|settings|request)(?:\.items|\.__|\.application| ?\}\})/],
  // Deserialization gadgets of .NET and Java.
  [
    'programs',
    /objectdataprovider|jdbcrowsetimpl|templatesimpl|badattributevalueexpexception|"@type" ?: ?"(?:com\.sun|java\.lang\.(?:class|autocloseable)|org\.apache)/,
  ],
  // Server-side and edge-side includes, which insert command output or parts of other sites into a page.
  ['commands', /<!--#(?:exec|include) |<esi:(?:include|inline)\b|\{php\}/],
  // SQL that defines a new function, and jobs that are loaded from a remote URL.
  [
    'programs',
    /\bcreate alias \w{1,40} as\b|"appresource" ?: ?"https?:|hexasciiserializedmap|=aced0005/,
  ],
  // Shell commands that avoid spaces or connect to another machine.
  [
    'commands',
    /\$\{?ifs\b|\/dev\/tcp\/[\w.]|\btelnetd -|\/bin\/(?:ba|da)?sh -[ci] |busybox (?:wget|tftp|chmod|telnetd)/,
  ],
];

/** Fields of log events. Monitoring tools forward such events, which may quote an attack. */
const TOLD =
  /"(?:message|msg|logs?|@timestamp|events?|stack\w*|exception|user_?agent|headers|cells|snippet)" ?:/;
const LINES = /\}\r?\n\{/;

/** Whether a document is a log or a source file, whose content the server does not execute. */
export const isTold = (text: string): boolean => TOLD.test(text) || LINES.test(text);

/** Patterns for URLs: paths of system programs, and padding that overflows a buffer. */
export const PATH_PATTERNS: readonly Pattern[] = [
  // A value in backticks or after a command separator.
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
 * More patterns for URLs: format strings that read or write memory, probes for short (8.3) file names, and management calls that load
 * a remote configuration.
 */
export const MEMORY_PATTERNS: readonly Pattern[] = [
  ['programs', /(?:%n){2}|(?:%[sxp]){4}/],
  ['traversals', /^[^?]{0,200}\*~\d/],
  ['programs', /\/jolokia\/(?:exec|write)\/[^?]{0,200}(?:reloadbyurl|createjndi|\/https?:)/],
];

/** A value that consists only of a cross-site script. Ordinary posts and pages have more text around a script. */
const ALONE =
  /[?&][^=&]{1,64}=["'>/; -]{0,6}(?:<\/\w{1,10}>)?<[a-z]{1,10}\b[^&]{0,160}(?:alert|prompt|confirm|print)[(`]/;
const TAKES = /[?&][^=&]{1,64}=["'>/; -]{0,6}<[a-z]{1,10}\b[^&]{0,160}document\.(?:cookie|domain)/;

/** Patterns that apply to every field, including free text. */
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
  // A command for a Groovy script console.
  [
    'programs',
    /["'](?:id|whoami|cmd|sh|bash|ls|uname|cat|wget|curl|nc|ping|hostname|powershell|(?:ip|if)config)\b[^"']{0,200}["']\.execute\(\)/,
  ],
  // SQL that writes a web shell to a file.
  ['programs', /<\?[^&]{1,120}into (?:out|dump)file/],
  ['scripts', TAKES],
  ['scripts', /<script src=["']?(?:https?:)?\/\/\d{1,3}\.\d{1,3}\./],
];
