"""Finds the collections that an application repairs by itself after a load, as with `if x.maxlen is None`.

Such a test must still succeed, because the right setting may differ from the initial one. Snapshots do not record it,
so the only evidence is the application's source. A false match leaves a collection as pydantic decodes it, with a
warning.

For example, two programs start with `deque(maxlen=2)`, and store `{"limit": 4, "x": [1]}`. One relies on the restored
bound. The other was written for release 0.5, which restored none, and runs `if x.maxlen is None: x = deque(x, limit)`.
After appending 2, 3 and 4, they must have [3, 4] and [1, 2, 3, 4]. Always restoring the bound breaks the second, and
never restoring it breaks the first. A marker cannot help existing snapshots, and compaction may prevent a replay.
"""

import contextlib
import inspect
import io
import re
import sys
import tokenize
from collections import defaultdict, deque
from collections.abc import Collection
from types import FunctionType
from typing import Any

_LIBRARIES = {"gestadb", "pydantic", *sys.stdlib_module_names}
# These expect an intact collection. For example, `if x.maxlen is not None: check(x)` repairs nothing.
_NOT_A_REPAIR = re.compile(r"\bassert .*|\.maxlen\s+is\s+not\s+None\b")
_CLASS_TEST = re.compile(r"\bisinstance\([^,]+,([^)]+)\)")
_EXACT_CLASS_TEST = re.compile(r"(?:\btype\(.+?\)|\.__class__) (?:is not|is|==|!=) ([\w.]+)")
_ATTRIBUTE_TEST = re.compile(r"""\b(?:has|get)attr\([^,]+,\s*["'](\w+)""")
_SETTING_TESTS = {
    deque: re.compile(r"""\.maxlen (is|or|else|[=!]= None)\b|\b(if|not) \S+\.maxlen\b(?! [=!<>])|["']maxlen["']"""),
    defaultdict: re.compile(r"\.default_factory (is|in|==|!=) "),
}


class Repairs:
    """The tests in some functions, and in the functions and the methods of `classes` that they name."""

    def __init__(self, functions: Collection[Any], classes: Collection[type]) -> None:
        source = _NOT_A_REPAIR.sub("", _reachable_source(functions, classes))
        self._classes = _words(" ".join(_CLASS_TEST.findall(source)))
        self._exact_classes = _words(" ".join(_EXACT_CLASS_TEST.findall(source)))
        self._attributes = set(_ATTRIBUTE_TEST.findall(source))
        self._configured = {cls for cls, test in _SETTING_TESTS.items() if test.search(source)}

    def detects(self, decoded: object, template: object) -> bool:
        """Report whether a test distinguishes a decoded collection from one like the template."""
        if type(decoded) in self._configured:
            return True
        lost = {cls.__name__ for cls in type(template).__mro__ if cls not in type(decoded).__mro__}
        if not lost:
            return False
        if lost & self._classes or {*lost, type(decoded).__name__} & self._exact_classes:
            return True
        return any(hasattr(template, name) and not hasattr(decoded, name) for name in self._attributes)


def _words(source: str) -> set[str]:
    return set(re.findall(r"\w+", source))


def _without_comments(source: str) -> str:
    """Remove the comments and docstrings."""
    lines = source.split("\n")
    previous = None
    with contextlib.suppress(tokenize.TokenError, SyntaxError):  # the lines of a lambda may be a partial statement
        for token in tokenize.generate_tokens(io.StringIO(source).readline):
            is_docstring = token.type == tokenize.STRING and previous == tokenize.INDENT
            if token.type == tokenize.COMMENT or is_docstring:
                (first, column), (last, _) = token.start, token.end
                lines[first - 1 : last] = [lines[first - 1][:column].rstrip(), *[""] * (last - first)]
            previous = token.type
    return "\n".join(lines)


def _reachable_source(functions: Collection[Any], classes: Collection[type]) -> str:
    sources: dict[FunctionType, str] = {}
    methods = [vars(base) for cls in classes for base in cls.__mro__]
    pending = list(functions)
    while pending:
        with contextlib.suppress(Exception):  # the source or a captured variable is unavailable
            candidate = pending.pop()
            function = candidate.__func__ if inspect.ismethod(candidate) else candidate
            if not isinstance(function, FunctionType) or function in sources:
                continue
            if function.__module__.partition(".")[0] in _LIBRARIES:
                continue
            sources[function] = _without_comments(inspect.getsource(function.__code__))
            names = _words(sources[function])
            pending += [scope[name] for scope in (function.__globals__, *methods) for name in names if name in scope]
            pending += [cell.cell_contents for cell in function.__closure__ or ()]
    return "\n".join(sources.values())
