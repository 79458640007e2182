"""Print the public API of the package in the directory SRC, one fact per line: api.py SRC.

A compatible change only adds lines, so `tools/sdk api` requires every line of a release to be printed still. The
source is parsed instead of imported, which makes the output independent of the versions of Python and the dependencies.
"""

import ast
import functools
import sys
from collections.abc import Iterator
from pathlib import Path

PUBLIC_MODULES = ["gestadb", "gestadb.eventsourcing", "gestadb.testing"]
# The classes whose constructors are for the SDK only, and the special methods that are not part of the API.
CREATED_BY_SDK = {"AsyncReader", "Delivery", "Kind", "Outcome", "Reader", "RecordedEvent", "When"}
INTERNAL_METHODS = {"__post_init__", "__repr__", "__slots__", "__str__"}
Function = ast.FunctionDef | ast.AsyncFunctionDef


@functools.cache
def statements(module: str) -> list[ast.stmt]:
    path = Path(sys.argv[1], *module.split("."))
    path = path / "__init__.py" if path.is_dir() else path.with_suffix(".py")
    return ast.parse(path.read_text() if path.exists() else "__all__ = []").body  # a release may predate the module


def name_of(node: ast.stmt) -> str:
    match node:
        case ast.AnnAssign(target=target) | ast.Assign(targets=[target]):
            return ast.unparse(target)
    return getattr(node, "name", "")


def resolve(module: str, name: str) -> tuple[str, ast.stmt | None]:
    """Return the module and the statement that define a name, or no statement if it is from another package."""
    for node in statements(module):
        if name_of(node) == name:
            return module, node
        if isinstance(node, ast.ImportFrom) and node.module.startswith("gestadb._") and "._pb" not in node.module:
            for alias in node.names:
                if (alias.asname or alias.name) == name:
                    return resolve(node.module, alias.name)
    return module, None


def alternatives(module: str, annotation: ast.expr) -> list[str]:
    """Return the members of a union, expanding aliases and literals."""
    match annotation:
        case ast.BinOp(left=left, right=right):
            return alternatives(module, left) + alternatives(module, right)
        case ast.Subscript(value=ast.Name(id="Literal"), slice=values):
            return [ast.unparse(value) for value in getattr(values, "elts", [values])]
        case ast.Name(id=name):
            module, node = resolve(module, name)
            if isinstance(node, ast.AnnAssign):
                return alternatives(module, node.value)
    return [ast.unparse(annotation)]


def parameter_facts(module: str, path: str, arguments: ast.arguments) -> Iterator[str]:
    positional = [p for p in arguments.posonlyargs + arguments.args if p.arg not in ("self", "cls")]
    defaults = dict(zip(reversed(positional), reversed(arguments.defaults), strict=False))
    defaults |= {p: default for p, default in zip(arguments.kwonlyargs, arguments.kw_defaults, strict=True) if default}
    required = sorted(p.arg for p in positional + arguments.kwonlyargs if p not in defaults)
    yield f"{path} requires ({', '.join(required)})"
    names = {p: p.arg for p in arguments.args + arguments.kwonlyargs}
    names |= {arguments.vararg: "*", arguments.kwarg: "**"}
    for i, p in enumerate([*positional, *arguments.kwonlyargs, arguments.vararg, arguments.kwarg]):
        if p is None:
            continue
        at = f"{path}({names.get(p, i)})"
        yield from (f"{at} accepts {text}" for text in alternatives(module, p.annotation))
        if p in positional:
            yield f"{at} has position {i}"
        if p in defaults:
            yield f"{at} defaults to {ast.unparse(defaults[p])}"


def function_facts(module: str, path: str, node: Function) -> Iterator[str]:
    kind = ["async"] * isinstance(node, ast.AsyncFunctionDef)
    kind += [text for d in node.decorator_list if (text := ast.unparse(d)) != "abstractmethod"]
    yield f"{path} is {' '.join([*kind, 'def'])} -> {ast.unparse(node.returns)}"
    yield from parameter_facts(module, path, node.args)


def constructor(fields: list[ast.AnnAssign], keyword_only: bool) -> ast.arguments:
    """Return the parameters of a dataclass's constructor."""
    parameters = []
    for field in fields:
        if name_of(field) == "_":  # KW_ONLY
            parameters.append("*")
        else:
            default = f" = {ast.unparse(field.value)}" if field.value else ""
            parameters.append(f"{name_of(field)}: {ast.unparse(field.annotation)}{default}")
    return ast.parse(f"def f({', '.join(['*'] * keyword_only + parameters)}): ...").body[0].args


def class_facts(module: str, path: str, node: ast.ClassDef, overridden: frozenset[str] = frozenset()) -> Iterator[str]:
    members = [m for m in node.body if name_of(m) not in overridden]
    decorators = " ".join(map(ast.unparse, node.decorator_list))
    if "frozen=True" not in decorators:
        yield f"{path} is mutable"
    if "dataclass" in decorators:
        fields = [m for m in node.body if isinstance(m, ast.AnnAssign)]
        yield from parameter_facts(module, path, constructor(fields, "kw_only=True" in decorators))
    overloads: dict[str, int] = {}
    for member in members:
        name = name_of(member)
        if name == "__init__":
            for assigned in ast.walk(member):
                match assigned:
                    case ast.Attribute(attr=attribute, ctx=ast.Store()) if not attribute.startswith("_"):
                        yield f"{path}.{attribute} exists"
            if node.name in CREATED_BY_SDK:
                continue
        if not name or name in INTERNAL_METHODS or (name.startswith("_") and not name.endswith("__")):
            continue
        if isinstance(member, ast.AnnAssign):
            yield f"{path}.{name} has type {ast.unparse(member.annotation)}"
        elif isinstance(member, Function):
            overloads[name] = overloads.get(name, 0) + 1
            yield from function_facts(module, f"{path}.{name}" + "'" * (overloads[name] - 1), member)
        else:
            yield f"{path}.{name} exists"
    for base in node.bases:
        name = ast.unparse(getattr(base, "value", base))
        base_module, definition = resolve(module, name)
        if definition is None or name in exports("gestadb"):
            yield f"{path} extends {ast.unparse(base)}"
        if definition:
            yield from class_facts(base_module, path, definition, overridden | set(map(name_of, node.body)))


def exports(module: str) -> list[str]:
    return ast.literal_eval(resolve(module, "__all__")[1].value)


def facts(public: str, name: str) -> Iterator[str]:
    path, (module, node) = f"{public}.{name}", resolve(public, name)
    match node:
        case ast.ClassDef():
            yield f"{path} is a class"
            yield from class_facts(module, path, node)
        case ast.FunctionDef() | ast.AsyncFunctionDef():
            yield from function_facts(module, path, node)
        case ast.AnnAssign(value=value):
            yield from (f"{path} includes {text}" for text in alternatives(module, value))
        case _:
            sys.exit(f"cannot describe {path}")


print(
    *sorted({fact for module in PUBLIC_MODULES for name in exports(module) for fact in facts(module, name)}), sep="\n"
)
