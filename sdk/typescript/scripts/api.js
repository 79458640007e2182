// Prints the public API that the declarations in dist/ describe, one fact per line. A compatible change only adds lines,
// so `tools/sdk api` requires every line of a release to be printed still.

import { readFileSync } from "node:fs";
import ts from "typescript";

const entries = Object.entries(JSON.parse(readFileSync("package.json", "utf8")).exports).filter(([, files]) => files.default);
const typesOf = (files) => files.default.replace(/\.js$/, ".d.ts");
const program = ts.createProgram(entries.map(([, files]) => typesOf(files)), { module: ts.ModuleKind.NodeNext, types: [], noLib: true });
const checker = program.getTypeChecker();
const printer = ts.createPrinter({ removeComments: true });

const facts = new Set();
/** The names of the symbols to describe: the exports, and the unexported types that they refer to. */
const names = new Map();
/** The interfaces that parameters refer to. Applications create their values, so they cannot gain a required member. */
const inputs = new Set();

const resolve = (symbol) => (symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol);
const isOwn = (node) => !/\/node_modules\//.test(node.getSourceFile().fileName);

/** Returns the text of a node, and notes the types that it refers to. */
function text(node, isInput = false) {
  if (!node) return "any";
  (function visit(child) {
    const found = ts.isIdentifier(child) && checker.getSymbolAtLocation(child);
    const symbol = found && resolve(found);
    if (symbol?.declarations && symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface | ts.SymbolFlags.TypeAlias) && isOwn(symbol.declarations[0])) {
      if (!names.has(symbol)) names.set(symbol, `(unexported) ${symbol.name}`);
      if (isInput) inputs.add(symbol);
    }
    if (!ts.isFunctionTypeNode(child)) ts.forEachChild(child, visit);
    else ts.forEachChild(child, (part) => void text(part)); // the SDK supplies the arguments of a callback
  })(node);
  return printer.printNode(ts.EmitHint.Unspecified, node, node.getSourceFile()).replace(/\s+/g, " ");
}

function addAlternatives(prefix, type, isInput) {
  for (const one of type && ts.isUnionTypeNode(type) ? type.types : [type]) facts.add(`${prefix} ${text(one, isInput)}`);
}

function addTypeParameters(path, { typeParameters }) {
  if (typeParameters) facts.add(`${path} has <${typeParameters.map((p) => text(p)).join(", ")}>`);
}

function addSignatures(path, declarations) {
  for (const [overload, declaration] of declarations.entries()) {
    const at = path + "'".repeat(overload);
    addTypeParameters(at, declaration);
    facts.add(`${at} requires ${declaration.parameters.filter((p) => !p.questionToken && !p.dotDotDotToken).length} arguments`);
    for (const [i, p] of declaration.parameters.entries()) addAlternatives(`${at}(${p.dotDotDotToken ? "..." : ""}${i}) accepts`, p.type, true);
    if (declaration.type) facts.add(`${at} returns ${text(declaration.type)}`);
  }
}

/** Returns the public members of a class or interface, including those that it inherits from types of this package. */
function membersOf(declaration) {
  const bases = (declaration.heritageClauses ?? []).flatMap((clause) => clause.types);
  const inherited = bases.flatMap((base) => resolve(checker.getSymbolAtLocation(base.expression) ?? {}).declarations ?? []);
  const hidden = (member) => ts.getCombinedModifierFlags(member) & ts.ModifierFlags.NonPublicAccessibilityModifier || member.name?.text?.startsWith("#");
  return [...declaration.members.filter((member) => !hidden(member)), ...inherited.filter((d) => d.members && isOwn(d)).flatMap(membersOf)];
}

function addMembers(path, declaration) {
  for (const base of (declaration.heritageClauses ?? []).flatMap((clause) => clause.types)) facts.add(`${path} extends ${text(base)}`);
  const signatures = new Map();
  for (const member of membersOf(declaration)) {
    const flags = ts.getCombinedModifierFlags(member);
    const at = `${path}.${flags & ts.ModifierFlags.Static ? "static " : ""}${member.name?.getText() ?? ts.SyntaxKind[member.kind]}`;
    if (member.parameters && !ts.isGetAccessor(member)) {
      signatures.set(at, [...(signatures.get(at) ?? []), member]);
    } else {
      facts.add(`${at}${member.questionToken ? "?" : ""} has type ${text(member.type ?? member.initializer)}`);
      if (!(flags & ts.ModifierFlags.Readonly) && !ts.isGetAccessor(member)) facts.add(`${at} is writable`);
    }
  }
  for (const [at, overloads] of signatures) addSignatures(at, overloads);
}

for (const [entry, files] of entries) {
  for (const exported of checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(typesOf(files))))) {
    const path = `gestadb${entry.slice(1)}.${exported.name}`;
    names.set(resolve(exported), path);
    const isValue = resolve(exported).flags & ts.SymbolFlags.Value && !exported.declarations.some(ts.isTypeOnlyExportDeclaration);
    if (isValue) facts.add(`${path} is a value`);
  }
}
for (const [{ declarations }, path] of names) {
  const [declaration] = declarations;
  facts.add(`${path} exists`);
  if (ts.isFunctionDeclaration(declaration)) {
    addSignatures(path, declarations);
    continue;
  }
  addTypeParameters(path, declaration);
  if (declaration.members) addMembers(path, declaration);
  else addAlternatives(`${path} includes`, declaration.type);
}
for (const symbol of inputs) {
  if (!(symbol.flags & ts.SymbolFlags.Interface)) continue;
  const required = membersOf(symbol.declarations[0]).filter((member) => member.name && !member.questionToken);
  facts.add(`${names.get(symbol)} requires {${required.map((member) => member.name.getText()).sort().join(", ")}}`);
}
console.log([...facts].sort().join("\n"));
